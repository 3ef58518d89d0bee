package store

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"testing"
)

// requireFile checks what a crash at this moment would leave.
func requireFile(t *testing.T, path string, version int, records map[string][]byte) {
	t.Helper()
	got, is, err := readStable(path)
	if err != nil || is != version || !sameRecords(got, records) {
		t.Fatalf("the file has version %d and %q (%v), want %d and %q", is, got, err, version, records)
	}
}

// Until the rename, a conversion writes only the new file.
func TestACrashDuringTheConversionLosesNoVote(t *testing.T) {
	dir := t.TempDir()
	path, converted := filepath.Join(dir, "stable.db"), filepath.Join(dir, "converted.db")
	records := fillStable(t, path, keyedVersion)
	fillStable(t, converted, stableVersion)
	before, after := must(os.ReadFile(path)), must(os.ReadFile(converted))
	for written := 0; written <= len(after); written += len(after) / 16 {
		for name, content := range map[string][]byte{path: before, path + ".new": after[:written]} {
			if err := os.WriteFile(name, content, 0o600); err != nil {
				t.Fatal(err)
			}
		}
		store := must(testStable(t, path))
		requireFile(t, path, stableVersion, records)
		s, want := store.Shard(0), maps.Clone(records)
		want[string(s.key([]byte("key")))] = []byte("value")
		if err := s.Set([]byte("key"), []byte("value")); err != nil {
			t.Fatal(err)
		}
		requireFile(t, path, stableVersion, want)
		if err := store.Close(); err != nil {
			t.Fatal(err)
		}
	}
}

func FuzzUnpack(f *testing.F) {
	f.Add(pack(map[string][]byte{"CurrentTerm": {0, 7}, "LastVoteCand": nil}))
	f.Fuzz(func(t *testing.T, b []byte) {
		records, err := unpack(b)
		if err != nil {
			return
		}
		if again := must(unpack(pack(records))); !maps.EqualFunc(again, records, bytes.Equal) {
			t.Fatalf("%q became %q", records, again)
		}
	})
}
