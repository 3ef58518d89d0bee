package disk

import (
	"bytes"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func seeded(seed int) *rand.Rand { return rand.New(rand.NewPCG(uint64(seed), 0)) }

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) []byte {
	t.Helper()
	content, err := os.ReadFile(path)
	must(t, err)
	return content
}

func TestFlipByteInvertsDataOfAMatchingFile(t *testing.T) {
	dir, content := t.TempDir(), make([]byte, 1000)
	must(t, os.WriteFile(filepath.Join(dir, "empty.log"), content, 0o600))
	logs := func(path string) bool { return strings.HasSuffix(path, ".log") }
	must(t, os.WriteFile(filepath.Join(dir, "other"), []byte("data"), 0o600))
	if path, _, err := FlipByte(dir, seeded(0), logs); err == nil {
		t.Fatalf("it flipped a byte of %s", path)
	}
	content[700] = 1
	must(t, os.WriteFile(filepath.Join(dir, "data.log"), content, 0o600))
	path, offset, err := FlipByte(dir, seeded(0), logs)
	must(t, err)
	content[700] = 0xfe
	if offset != 700 || !bytes.Equal(read(t, path), content) {
		t.Errorf("it flipped byte %d of %s", offset, path)
	}
}
