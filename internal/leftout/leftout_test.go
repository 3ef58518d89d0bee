package leftout

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

func TestWhatIsLeftOutIsRecordedInALineEach(t *testing.T) {
	name := filepath.Join(t.TempDir(), "left")
	t.Setenv(env, name)
	Note(t, "a sink", "no\nserver")
	t.Run("skipped", func(t *testing.T) {
		Skip(t, "a disk", os.ErrPermission)
		t.Error("the test continues")
	})
	if got, err := os.ReadFile(name); string(got) != "a sink: no server\na disk: permission denied\n" {
		t.Errorf("the record is %q, %v", got, err)
	}
}

func TestTheScriptSucceedsOnlyIfNothingIsLeftOut(t *testing.T) {
	const leave = `echo "a sink: no server" >>"$` + env + `"; `
	for _, c := range []struct {
		command string
		status  int
		says    string
	}{
		{"true", 0, ""},
		{leave + leave, 75, "LEFT OUT: a sink: no server\n"},
		{leave + "exit 1", 1, "LEFT OUT: a sink: no server\n"},
	} {
		cmd := exec.Command("../../jepsen/leftout.sh", "sh", "-c", c.command)
		if said, err := cmd.CombinedOutput(); cmd.ProcessState.ExitCode() != c.status || string(said) != c.says {
			t.Errorf("%s: %v, %q; want status %d, %q", c.command, err, said, c.status, c.says)
		}
	}
}
