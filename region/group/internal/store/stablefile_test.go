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

func TestTheStableStoreIsConvertedOnlyWhenThatIsAllowed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "stable.db")
	want := fillStable(t, path, keyedVersion)
	store, allowed := must(testStable(t, path)), false
	raised := store.Shard(1)
	raised.AllowPacking(func() bool { return allowed })
	vote := func(s *ShardStable, candidate string, version int) {
		t.Helper()
		if err := s.Set([]byte("LastVoteCand"), []byte(candidate)); err != nil {
			t.Fatal(err)
		}
		want[string(s.key([]byte("LastVoteCand")))] = []byte(candidate)
		requireFile(t, path, version, want)
	}
	vote(raised, "n2", keyedVersion)
	allowed = true
	vote(raised, "n3", stableVersion)
	vote(store.Shard(2), "n4", stableVersion)
	if err := store.Close(); err != nil {
		t.Fatal(err)
	}
	store = must(testStable(t, path))
	defer store.Close()
	vote(store.Shard(3), "n5", stableVersion)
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
		requireFile(t, path, keyedVersion, records)
		s, want := store.Shard(0), maps.Clone(records)
		s.AllowPacking(func() bool { return true })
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
