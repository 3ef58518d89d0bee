package simulator

import (
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestAToolchainThatDoesNotFitIsRefusedWithTheRemedy(t *testing.T) {
	fitting := toolchain{GOVERSION: goRelease + ".3", GOOS: "linux", GOARCH: "amd64", GOROOT: "/go", GOMOD: "/src/go.mod", GOMODCACHE: "/cache"}
	if err := fitting.check(); err != nil {
		t.Fatal(err)
	}
	for want, change := range map[string]func(*toolchain){
		"does not fit go1.99.0":  func(t *toolchain) { t.GOVERSION = "go1.99.0" },
		"does not fit go1.270":   func(t *toolchain) { t.GOVERSION = goRelease + "0" },
		"this is darwin/amd64":   func(t *toolchain) { t.GOOS = "darwin" },
		"https://go.dev/dl":      func(t *toolchain) { t.GOROOT = "/cache/golang.org/toolchain" },
		"run this in a checkout": func(t *toolchain) { t.GOMOD = os.DevNull },
	} {
		other := fitting
		change(&other)
		if err := other.check(); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%+v: %v, want %q", other, err, want)
		}
	}
}

func TestALibraryThatHasMovedIsRefusedWithThePlace(t *testing.T) {
	root := t.TempDir()
	moved := filepath.Join(root, "src", "runtime", "runtime2.go")
	if err := os.MkdirAll(filepath.Dir(moved), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(moved, []byte("package runtime\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	_, err := newOverlay(toolchain{GOVERSION: goRelease + ".99", GOROOT: root}, Options{})
	if err == nil || !strings.Contains(err.Error(), "does not fit "+goRelease+".99: runtime/runtime2.go has") {
		t.Errorf("the error is %v", err)
	}
}

func TestAnEditKeepsTheLineNumbers(t *testing.T) {
	const text = "// Package os.\npackage os\n\nfunc Exit(code int) {\n\tprintln(code)\n}\n\nfunc ExitNow() {}\n"
	edited, err := inProcess("proc.go", "Exit", "return").apply(text)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := parser.ParseFile(token.NewFileSet(), "", edited, 0); err != nil || strings.Count(edited, "\n") != strings.Count(text, "\n") {
		t.Errorf("%v:\n%s", err, edited)
	}
	if _, err := prepend("proc.go", "Quit", "return").apply(text); err == nil {
		t.Error("a function that is missing is edited")
	}
}
