package snapshot

import (
	"bytes"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/region/group/internal/codec"
)

// testFolder writes files, by slash-separated name, to a new folder.
func testFolder(t testing.TB, files map[string]string) string {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "state")
	if err := os.Mkdir(dir, 0o755); err != nil {
		t.Fatal(err)
	}
	for name, contents := range files {
		path := filepath.Join(dir, filepath.FromSlash(name))
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(contents), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func readFolder(t testing.TB, dir string) map[string]string {
	t.Helper()
	files := make(map[string]string)
	err := filepath.WalkDir(dir, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		raw, err := os.ReadFile(path)
		if err != nil {
			return err
		}
		name, err := filepath.Rel(dir, path)
		files[filepath.ToSlash(name)] = string(raw)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

var testFiles = map[string]string{
	"000001.sst": strings.Repeat("sorted", 10_000), "MANIFEST-000002": "manifest", "empty": "", "deep/er/file": "x",
}

func testArchive(t testing.TB, files map[string]string, index uint64) []byte {
	t.Helper()
	p, size, err := newArchiveReader(vfs.Default, testFolder(t, files), index)
	if err != nil {
		t.Fatal(err)
	}
	defer p.Close()
	archive, err := io.ReadAll(iotest.OneByteReader(p))
	if err != nil {
		t.Fatal(err)
	}
	if int64(len(archive)) != size {
		t.Fatalf("archive has %d bytes, %d were announced", len(archive), size)
	}
	return archive
}

func sameFiles(a, b map[string]string) bool {
	if len(a) != len(b) {
		return false
	}
	for name, contents := range a {
		if got, ok := b[name]; !ok || got != contents {
			return false
		}
	}
	return true
}

func TestAnArchiveUnpacksToTheSameFiles(t *testing.T) {
	for _, files := range []map[string]string{nil, testFiles} {
		archive := testArchive(t, files, 42)
		dir := filepath.Join(t.TempDir(), "out")
		index, _, err := unpack(vfs.Default, bytes.NewReader(archive), dir, "")
		if err != nil || index != 42 {
			t.Fatalf("index %d, %v", index, err)
		}
		if got := readFolder(t, dir); !sameFiles(got, files) {
			t.Fatalf("got %d files, want %d", len(got), len(files))
		}
	}
}

// TestAFlippedOrCutArchiveIsRefused flips every byte and cuts at every byte of a small archive.
func TestAFlippedOrCutArchiveIsRefused(t *testing.T) {
	archive := testArchive(t, map[string]string{"a": "aaa", "b/c": "c"}, 7)
	dir := t.TempDir()
	try := func(what string, at int, damaged []byte) {
		out := filepath.Join(dir, "out")
		defer os.RemoveAll(out)
		if _, _, err := unpack(vfs.Default, bytes.NewReader(damaged), out, ""); err == nil {
			t.Errorf("byte %d: %s was not noticed", at, what)
		}
	}
	for i := range archive {
		flipped := bytes.Clone(archive)
		flipped[i] ^= 0x20
		try("damage", i, flipped)
		try("a cut", i, archive[:i])
	}
	try("more", len(archive), append(bytes.Clone(archive), 0))
}

func TestArchiveStaysInItsFolder(t *testing.T) {
	honest := testArchive(t, map[string]string{"xxxxxxxxx": "evil"}, 7)
	for _, name := range []string{"../escape", "/absolute", "a/../../b", "./dotted.", "aaaaaaaa/"} {
		p := archiveReader{files: []File{{Name: name, Size: 4}}}
		body := appendFileHeader(nil, p.files[0])
		archive := append(bytes.Clone(honest[:archiveHeader+archiveChecksum]), body...)
		dir := filepath.Join(t.TempDir(), "out")
		if _, _, err := unpack(vfs.Default, bytes.NewReader(archive), dir, ""); !errors.Is(err, codec.ErrCorrupt) {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func FuzzUnpack(f *testing.F) {
	archive := testArchive(f, map[string]string{"a": "aaa", "b/c": "c"}, 7)
	f.Add(archive)
	f.Add(archive[:len(archive)-3])
	f.Add(testArchive(f, nil, 0))
	f.Fuzz(func(t *testing.T, archive []byte) {
		dir := filepath.Join(t.TempDir(), "out")
		index, _, err := unpack(vfs.Default, bytes.NewReader(archive), dir, "")
		if err != nil {
			return
		}
		p, size, err := newArchiveReader(vfs.Default, dir, index)
		if err != nil {
			t.Fatal(err)
		}
		defer p.Close()
		if size != int64(len(archive)) {
			t.Fatalf("%d bytes became %d", len(archive), size)
		}
	})
}
