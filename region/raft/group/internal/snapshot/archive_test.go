package snapshot

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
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

// testArchive returns the archive of some files, and puts their contents into the folder staged, as a Receiver does.
func testArchive(t testing.TB, files map[string]string, index uint64, staged string) []byte {
	t.Helper()
	listed, err := sumFiles(vfs.Default, testFolder(t, files), nil, false)
	if err = errors.Join(err, os.MkdirAll(staged, 0o755)); err != nil {
		t.Fatal(err)
	}
	for _, f := range listed {
		if err := os.WriteFile(filepath.Join(staged, f.Sum.String()), []byte(files[f.Name]), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return appendManifest(nil, index, listed)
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
		staged, dir := t.TempDir(), filepath.Join(t.TempDir(), "out")
		index, _, err := unpack(vfs.Default, bytes.NewReader(testArchive(t, files, 42, staged)), dir, staged)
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
	staged, dir := t.TempDir(), t.TempDir()
	archive := testArchive(t, map[string]string{"a": "aaa", "b/c": "c"}, 7, staged)
	try := func(what string, at int, damaged []byte) {
		out := filepath.Join(dir, "out")
		defer os.RemoveAll(out)
		if _, _, err := unpack(vfs.Default, bytes.NewReader(damaged), out, staged); err == nil {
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
	for _, name := range []string{"../escape", "/absolute", "a/../../b", "./dotted.", "aaaaaaaa/"} {
		archive := appendManifest(nil, 7, []File{{Name: name, Size: 4}})
		dir := filepath.Join(t.TempDir(), "out")
		if _, _, err := unpack(vfs.Default, bytes.NewReader(archive), dir, ""); !errors.Is(err, codec.ErrCorrupt) {
			t.Errorf("%q: %v", name, err)
		}
	}
}

func FuzzReadManifest(f *testing.F) {
	archive := testArchive(f, map[string]string{"a": "aaa", "b/c": "c"}, 7, f.TempDir())
	f.Add(archive)
	f.Add(archive[:len(archive)-3])
	f.Add(appendManifest(nil, 0, nil))
	f.Fuzz(func(t *testing.T, archive []byte) {
		index, files, err := readManifest(bytes.NewReader(archive))
		if err == nil && !bytes.HasPrefix(archive, appendManifest(nil, index, files)) {
			t.Fatalf("%x was read as %v at %d", archive, files, index)
		}
	})
}
