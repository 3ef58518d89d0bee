package integrity

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/raft"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/region/raft/group"
)

// TestColdLogTablesAreRead: all replicas of a node share the Raft log, so damage in it ends the process.
func TestColdLogTablesAreRead(t *testing.T) { scrubDamagedLog(t, "*.sst") }

func TestTheLogsSegmentsAreRead(t *testing.T) { scrubDamagedLog(t, "*.segment") }

func scrubDamagedLog(t *testing.T, files string) {
	dir := filepath.Join(t.TempDir(), "log")
	var fatal error
	open := func() *group.LogStore {
		s, err := group.OpenLogStore(dir, group.LogStoreConfig{Fatal: func(err error) { fatal = err }})
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	log := open()
	shard, err := log.Shard(0)
	if err != nil {
		t.Fatal(err)
	}
	if err := shard.StoreLog(&raft.Log{Index: 1, Term: 1, Data: make([]byte, 100_000)}); err != nil {
		t.Fatal(err)
	}
	if err := log.Close(); err != nil { // which leaves a table
		t.Fatal(err)
	}
	log = open()
	defer log.Close()
	if _, err := log.Shard(0); err != nil { // as its group does
		t.Fatal(err)
	}
	s := NewScrubber(prometheus.NewRegistry(), nil, time.Hour)
	if err := s.readLog(t.Context(), log); err != nil || fatal != nil {
		t.Fatal(err, fatal)
	}
	tables, err := filepath.Glob(filepath.Join(dir, files))
	if err != nil || len(tables) == 0 {
		t.Fatal(tables, err)
	}
	for _, path := range tables {
		b, err := os.ReadFile(path)
		if err != nil {
			t.Fatal(err)
		}
		b[20] ^= 0x20
		if err := os.WriteFile(path, b, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if err := s.readLog(t.Context(), log); err == nil {
		t.Error("not found")
	}
	if !errors.Is(fatal, group.ErrLogDamaged) || !strings.Contains(fatal.Error(), dir) {
		t.Errorf("fatal: %v", fatal)
	}
}
