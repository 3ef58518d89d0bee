package group

import (
	"errors"
	"fmt"
	"path/filepath"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/raft/group/internal/snapshot"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// Stored reads the Raft state in a folder while no Host of this process has it. Its methods are safe for concurrent use.
type Stored struct {
	fs     vfs.FS
	dir    string
	logs   *LogStore
	stable *store.StableStore
}

// ReadStored opens a Host's folder for reading. It writes nothing, except to take a lock and to remove what a crash has left, which fsys may ignore.
func ReadStored(fsys vfs.FS, dir string) (*Stored, error) {
	if err := store.CheckDamaged(dir); err != nil {
		return nil, err
	}
	dog := store.NewWatchdog(time.Hour, time.Hour, func(error) {}) // the reads return their errors
	stable, err := store.ReadStableStore(filepath.Join(dir, stableFile), dog)
	if err != nil {
		return nil, err
	}
	logs, err := store.ReadLogStore(filepath.Join(dir, logFolder), fsys, dog)
	if err != nil {
		return nil, err
	}
	return &Stored{fs: fsys, dir: dir, logs: logs, stable: stable}, nil
}

// Close releases the files.
func (s *Stored) Close() error { return s.logs.Release() }

// Position names an entry of a log.
type Position struct{ Term, Index uint64 }

// StoredGroup is what a node has stored of one group.
type StoredGroup struct {
	Term   uint64   // the current one
	End    Position // of the log, or of the snapshot where that goes further; zero if there is neither
	Seats  []Seat   // the last configuration, committed or not
	Fenced bool     // it has forgotten entries that it once acknowledged

	Snapshot      Position // of the newest one; zero for none
	SnapshotState string   // its folder with the machine's checkpoint
	SnapshotIndex uint64   // of the last command in there
}

// Group reads what is stored of a shard's group, as its next start would see it.
func (s *Stored) Group(shard uint32) (g StoredGroup, err error) {
	stable := s.stable.Shard(shard)
	g.Term, err = stable.CurrentTerm()
	if err != nil {
		return g, err
	}
	newest, state, err := snapshot.ReadNewest(s.fs, groupDir(s.dir, shard))
	if err != nil {
		return g, err
	}
	g.Snapshot, g.SnapshotState, g.SnapshotIndex = Position{newest.Raft.Term, newest.Raft.Index}, state, newest.StateIndex
	g.End, g.Seats = g.Snapshot, seatsOf(newest.Raft.Configuration)
	log, err := s.logs.Shard(shard)
	if err != nil {
		return g, err
	}
	last, _ := log.LastIndex()
	for index := max(g.Snapshot.Index, 1); index <= last; index++ {
		var entry raft.Log
		_, err := log.GetHead(index, &entry)
		switch {
		case index == g.Snapshot.Index && errors.Is(err, raft.ErrLogNotFound):
		case err != nil:
			return g, fmt.Errorf("read entry %d of the Raft log of shard %d: %w", index, shard, err)
		case index == g.Snapshot.Index && entry.Term != g.Snapshot.Term: // a crash has kept the snapshot from replacing the log
			last = 0
		case entry.Type == raft.LogConfiguration:
			g.End, g.Seats = Position{entry.Term, index}, seatsOf(raft.DecodeConfiguration(entry.Data))
		default:
			g.End = Position{entry.Term, index}
		}
	}
	stage, until, err := readRebuild(stable)
	g.Fenced = stage == rebuildDropping || stage == rebuildCatchingUp && g.End.Index < until
	return g, err
}

// Commands calls each with the commands of a shard's log whose indexes are in (after, end], until it fails.
func (s *Stored) Commands(shard uint32, after, end uint64, each func(index uint64, command []byte) error) error {
	log, err := s.logs.Shard(shard)
	if err != nil {
		return err
	}
	newest, _, err := snapshot.ReadNewest(s.fs, groupDir(s.dir, shard))
	if err != nil {
		return err
	}
	if after >= newest.StateIndex { // up to the snapshot's own index there are only Raft's entries
		after = max(after, newest.Raft.Index)
	}
	for index := after + 1; index <= end; index++ {
		var entry raft.Log
		if err := log.GetLog(index, &entry); err != nil {
			return fmt.Errorf("read entry %d of the Raft log of shard %d: %w", index, shard, err)
		}
		if entry.Type != raft.LogCommand {
			continue
		}
		if err := checkEntry(&entry); err != nil {
			return err
		}
		if err := each(index, entry.Data); err != nil {
			return err
		}
	}
	return nil
}

func seatsOf(c raft.Configuration) []Seat {
	return lists.Map(c.Servers, func(s raft.Server) Seat {
		return Seat{Member{string(s.ID), string(s.Address)}, s.Suffrage == raft.Voter}
	})
}
