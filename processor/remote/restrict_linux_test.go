package remote

import (
	"errors"
	"runtime/debug"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/processor/sheet"
)

// It runs at low priority, the kernel ends it first, and what takes more memory than it may have ends it alone.
func TestAProcessRunsAtLowPriorityAndRunsOutOfMemoryAlone(t *testing.T) {
	if info, ok := debug.ReadBuildInfo(); ok && slices.Contains(info.Settings, debug.BuildSetting{Key: "-race", Value: "true"}) {
		t.Skip("the race detector takes more memory than the process may have")
	}
	p := start(t, Config{Background: true, Memory: 256 << 20})
	a, err := p.Call(t.Context(), act(t), records(1, map[int]string{0: "standing"}))
	if err != nil {
		t.Fatal(err)
	}
	if a.Value(0, 1).Text() != "1000 10" {
		t.Fatalf("oom_score_adj and nice: %s", a.Show(0))
	}
	var fault *sheet.Fault
	if _, err = p.Call(t.Context(), act(t), records(9, map[int]string{4: "eat"})); !errors.As(err, &fault) || fault.Record != 4 {
		t.Errorf("a record that takes 1 GiB: %v", err)
	}
	if a, err = p.Call(t.Context(), act(t), records(9, nil)); err != nil {
		t.Fatal(err)
	}
	checkAll(t, a, 9)
}
