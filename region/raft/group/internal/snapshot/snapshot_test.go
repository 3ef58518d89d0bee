package snapshot

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/codec"
)

func testSink(t *testing.T, s *Store, index uint64) *snapshotSink {
	t.Helper()
	sink, err := s.Create(raft.SnapshotVersionMax, index, 3, raft.Configuration{}, 1, nil)
	if err != nil {
		t.Fatal(err)
	}
	return sink.(*snapshotSink)
}

func TestTheStoreKeepsTheNewestSnapshotAndThoseBeingRead(t *testing.T) {
	dir := t.TempDir()
	s, err := Open(vfs.Default, dir)
	if err != nil {
		t.Fatal(err)
	}
	if _, ok, err := s.Newest(); ok || err != nil {
		t.Fatalf("got %v, %v", ok, err)
	}
	first := testSink(t, s, 10)
	if err := first.adopt(testFolder(t, testFiles), 9); err != nil {
		t.Fatal(err)
	}
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	meta, archive, err := s.Open(first.ID())
	if err != nil {
		t.Fatal(err)
	}
	second := testSink(t, s, 20) // received
	if _, err := second.Write(testArchive(t, testFiles, 9, s.incoming)); err != nil {
		t.Fatal(err)
	}
	if err := second.Close(); err != nil {
		t.Fatal(err)
	}
	if metas, err := s.List(); err != nil || len(metas) != 2 || metas[0].Index != 20 || metas[1].Index != 10 {
		t.Fatalf("while the first is read: %v, %v", metas, err)
	}
	if err := errors.Join(archive.Close(), s.reap()); err != nil {
		t.Fatal(err)
	}
	if got := readFolder(t, filepath.Join(s.dir, second.ID(), stateFolder)); !sameFiles(got, testFiles) {
		t.Fatalf("got %d files", len(got))
	}
	unfinishedSink := testSink(t, s, 30) // a crash in the middle
	if _, err := unfinishedSink.Write([]byte("WS")); err != nil {
		t.Fatal(err)
	}
	defer unfinishedSink.Cancel()
	again, err := Open(vfs.Default, dir)
	if err != nil {
		t.Fatal(err)
	}
	newest, ok, err := again.Newest()
	if err != nil || !ok || newest.Raft.Index != 20 || newest.StateIndex != 9 || newest.Raft.Size != meta.Size {
		t.Fatalf("got %+v, %v, %v", newest, ok, err)
	}
	if entries, err := os.ReadDir(s.dir); err != nil || len(entries) != 1 {
		t.Fatalf("%d entries left, %v", len(entries), err)
	}
}

func TestBadSnapshotsAreNotKept(t *testing.T) {
	s, err := Open(vfs.Default, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	archive := testArchive(t, testFiles, 9, s.incoming)
	for name, fill := range map[string]func(*snapshotSink) error{
		"empty":    func(*snapshotSink) error { return nil },
		"cut off":  func(sink *snapshotSink) error { _, err := sink.Write(archive[:len(archive)-1]); return err },
		"ahead":    func(sink *snapshotSink) error { return sink.adopt(testFolder(t, testFiles), 11) },
		"canceled": func(sink *snapshotSink) error { _, err := sink.Write(archive); return errors.Join(err, sink.Cancel()) },
	} {
		sink := testSink(t, s, 10)
		if err := fill(sink); err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		if err := sink.Close(); err == nil && name != "canceled" {
			t.Errorf("%s: kept", name)
		}
		if entries, err := os.ReadDir(s.dir); err != nil || len(entries) != 0 {
			t.Errorf("%s: %d entries left, %v", name, len(entries), err)
		}
	}
	damaged := bytes.Clone(archive)
	damaged[len(damaged)/2] ^= 1
	sink := testSink(t, s, 10)
	if _, err := sink.Write(damaged); err == nil {
		err = sink.Close()
		if !errors.Is(err, codec.ErrCorrupt) {
			t.Errorf("damaged: %v", err)
		}
	} else if err := sink.Cancel(); err != nil {
		t.Error(err)
	}
}

// What a later version has written is refused, and the message says both versions.
func TestNewerSnapshotsAreRefused(t *testing.T) {
	got := map[string]error{"raft snapshot": newerSnapshot(t), "raft archive": newerArchive(t)}
	for name, version := range Formats() {
		both := fmt.Sprintf("version %d, this build reads up to %d", version+1, version)
		if err := got[name]; !errors.Is(err, codec.ErrNewer) || !strings.HasSuffix(err.Error(), both) {
			t.Errorf("%s: %v", name, err)
		}
	}
}

func newerSnapshot(t *testing.T) error {
	s, err := Open(vfs.Default, t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	if err := os.Mkdir(filepath.Join(s.dir, "1"), 0o755); err != nil {
		t.Fatal(err)
	}
	meta := fmt.Sprintf(`{"version": %d}`, metaVersion+1)
	if err := os.WriteFile(filepath.Join(s.dir, "1", metaFile), []byte(meta), 0o644); err != nil {
		t.Fatal(err)
	}
	_, _, err = s.Newest()
	return err
}

func newerArchive(t *testing.T) error {
	archive := appendManifest(nil, 7, nil)
	archive[len(archiveMagic)] = archiveVersion + 1
	binary.BigEndian.PutUint32(archive[archiveHeader:], crc32.Checksum(archive[:archiveHeader], codec.Castagnoli))
	_, _, err := unpack(vfs.Default, io.NopCloser(bytes.NewReader(archive)), filepath.Join(t.TempDir(), "out"), "")
	return err
}
