package store

import (
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/go-hclog"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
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

// The sizes are an eighth of the defaults.
func TestCuttingALogRewritesLittleOfIt(t *testing.T) {
	const shards, entries, kept, size = 4, 480, 160, 50 << 10
	s, err := OpenLogStore("log", vfs.NewMem(), 2<<20, hclog.NewNullLogger(), NewWatchdog(patience, patience, func(err error) { t.Error(err) }))
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	data := make([]byte, size)
	for index := uint64(1); index <= entries; index++ {
		for shard := range uint32(shards) {
			l, err := s.Shard(shard)
			if err == nil {
				err = l.StoreLog(&raft.Log{Index: index, Term: 1, Data: data})
			}
			if err == nil && index > kept && index%(kept/2) == 0 {
				err = l.DeleteRange(index-kept-kept/2+1, index-kept)
			}
			if err != nil {
				t.Fatal(err)
			}
		}
		for range clock.Rounds(t.Context(), time.Millisecond) {
			if m := dbOf(s).Metrics(); m.Compact.NumInProgress+m.Flush.NumInProgress == 0 {
				break
			}
		}
	}
	if m := dbOf(s).Metrics(); m.Compact.Count == 0 || m.Total().TableBytesCompacted > shards*entries*size/4 {
		t.Errorf("want compactions that rewrite less than a quarter:\n%s", m)
	}
}
