package snapshot

import (
	"crypto/sha256"
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

func goOn() error { return nil }

func TestATableIsVerifiedAndHashedWhenItIsFirstSent(t *testing.T) {
	s, err := Open(vfs.Default, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	verified := 0
	damage := errors.New("damaged")
	s.DeferSums(func(string) error {
		verified++
		return damage
	})
	dir := t.TempDir()
	write := func(name string) error { return os.WriteFile(filepath.Join(dir, name), []byte(name), 0o644) }
	sink := testSink(t, s, 10)
	if err := errors.Join(write("1.sst"), write("MANIFEST"), sink.adopt(dir, 9), sink.Close()); err != nil {
		t.Fatal(err)
	}
	meta, _, err := s.Newest()
	if err != nil || meta.Files != nil || len(meta.Deferred) != 2 { // an older build takes Files as complete
		t.Fatalf("%+v, %v", meta, err)
	}
	for _, f := range meta.Deferred {
		if f.summed() == isTable(f.Name) {
			t.Errorf("%s has the sum %s", f.Name, f.Sum)
		}
	}
	send := func() ([]File, error) {
		_, archive, err := s.Open(sink.ID())
		if err != nil {
			return nil, err
		}
		defer archive.Close()
		r := archive.(*snapshotReader)
		_, err = r.manifest(goOn)
		return r.sums, err
	}
	if _, err := send(); !errors.Is(err, damage) {
		t.Fatalf("with a damaged table: %v", err)
	}
	damage = nil
	for range 2 {
		files, err := send()
		if err != nil || len(files) != 2 || verified != 2 {
			t.Fatalf("%v after %d checks: %v", files, verified, err)
		}
		for _, f := range files {
			if f.Sum != sha256.Sum256([]byte(f.Name)) {
				t.Errorf("%s has the sum %s", f.Name, f.Sum)
			}
		}
	}
}
