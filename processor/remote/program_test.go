package remote

import (
	"archive/zip"
	"bytes"
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/leftout"
)

// writeJar writes a jar with a manifest, and the head of a class Main that Java 99 has compiled.
func writeJar(t *testing.T, manifest string) string {
	t.Helper()
	var jar bytes.Buffer
	w := zip.NewWriter(&jar)
	for name, text := range map[string]string{"META-INF/MANIFEST.MF": manifest, "Main.class": "\xca\xfe\xba\xbe\x00\x00\x00\x8f\x00\x01"} {
		file, err := w.Create(name)
		if err == nil {
			_, err = file.Write([]byte(text))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	name := filepath.Join(t.TempDir(), "functions.jar")
	if err := errors.Join(w.Close(), os.WriteFile(name, jar.Bytes(), 0o600)); err != nil {
		t.Fatal(err)
	}
	return name
}

// failedStart returns why a processor does not start.
func failedStart(t *testing.T, cfg Config) string {
	t.Helper()
	p := Start(cfg)
	defer p.Close()
	_, err := p.Describe(t.Context())
	if !errors.Is(err, ErrDown) {
		t.Fatalf("got %v, want ErrDown", err)
	}
	return err.Error()
}

func TestAJarWithoutJavaSaysWhereJavaWasLookedFor(t *testing.T) {
	empty := t.TempDir()
	t.Setenv("PATH", empty)
	for want, env := range map[string][]string{
		"zones.jar: there is no java on the PATH: install Java 25 or newer": nil,
		"zones.jar: there is no java in JAVA_HOME, " + empty:                {"JAVA_HOME=/overridden", "JAVA_HOME=" + empty},
	} {
		if got := failedStart(t, Config{Command: []string{"zones.jar"}, Env: env}); !strings.Contains(got, want) {
			t.Errorf("got %s\nwant %s", got, want)
		}
	}
}

func TestAJarThatJavaRefusesSaysWhatToDo(t *testing.T) {
	if _, err := exec.LookPath("java"); err != nil {
		leftout.Skip(t, "jars that Java refuses", err)
	}
	for manifest, want := range map[string]string{
		"Main-Class: Main\n":      "(it needs Java 99 or newer, and this is Java ",
		"Manifest-Version: 1.0\n": "(the jar must name its main class",
	} {
		if got := failedStart(t, Config{Command: []string{writeJar(t, manifest)}}); !strings.Contains(got, want) {
			t.Errorf("got %s\nwant %s", got, want)
		}
	}
}

func TestJavaStartsWithinTheMemoryOfItsProcessor(t *testing.T) {
	if _, err := exec.LookPath("java"); err != nil || runtime.GOOS != "linux" {
		leftout.Skip(t, "Java under a limit on memory", "it needs Java and Linux")
	}
	// Java takes a 64th of the machine's memory at once. This machine seems to have 64 GiB.
	got := failedStart(t, Config{Command: []string{writeJar(t, "Main-Class: Main\n")}, Env: []string{"JAVA_TOOL_OPTIONS=-XX:MaxRAM=64g"},
		Folder: t.TempDir(), Background: true, Memory: 256 << 20})
	if !strings.Contains(got, "it needs Java 99") {
		t.Errorf("Java did not get as far as the class: %s", got)
	}
}
