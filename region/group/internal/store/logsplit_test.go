package store

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"
)

func TestTheFilesOfALogDoNotOverlap(t *testing.T) {
	s, err := openTestLog("log", vfs.NewMem(), func(err error) { t.Error(err) })
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	const shards, flushes = 4, 3
	for index := range uint64(flushes) {
		for shard := range uint32(shards) {
			l, err := s.Shard(shard)
			if err == nil {
				err = l.StoreLog(&raft.Log{Index: index + 1, Term: 1, Data: []byte("command")})
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		if err := dbOf(s).Flush(); err != nil {
			t.Fatal(err)
		}
	}
	if m := dbOf(s).Metrics(); m.Levels[0].Sublevels != 1 || m.Levels[0].TablesCount < shards*flushes {
		t.Errorf("want a file for each shard and flush, side by side:\n%s", m)
	}
}
