package group

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/snapshot"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// SnapshotHead is what a snapshot has beside the machine's checkpoint.
type SnapshotHead struct {
	Position
	StateIndex uint64 // of the checkpoint's last command; at most Index
	Seats      []Seat
	SeatsIndex uint64 // of that configuration
}

// OpenSnapshot makes a snapshot if it can, and returns the newest one. Its checkpoint stays in dir until it is closed.
func (g *Group) OpenSnapshot() (head SnapshotHead, dir string, _ io.Closer, err error) {
	failed := g.Snapshot() // without a leader, a member that has just started can make none
	newest, ok, err := g.snapshots.Newest()
	if err != nil || !ok {
		return head, "", nil, errors.Join(fmt.Errorf("shard %d has no Raft snapshot yet", g.shard), failed, err)
	}
	meta, archive, err := g.snapshots.Open(newest.Raft.ID)
	if err != nil {
		return head, "", nil, err
	}
	head = SnapshotHead{Position: Position{meta.Term, meta.Index}, Seats: seatsOf(meta.Configuration), SeatsIndex: meta.ConfigurationIndex}
	dir, head.StateIndex, err = snapshot.StateOf(archive)
	return head, dir, archive, err
}

// Reseeder installs snapshots in a Host's folder while no Host has it.
type Reseeder struct {
	dir    string
	logs   *LogStore
	stable *store.StableStore
}

// OpenReseeder opens the stores in Config.Dir.
func OpenReseeder(cfg Config) (*Reseeder, error) {
	cfg = cfg.withDefaults()
	dog := store.NewWatchdog(cfg.StoreTimeout, cfg.StoreTimeout, cfg.Fatal)
	logs, err := store.OpenLogStore(filepath.Join(cfg.Dir, logFolder), nil, cfg.LogMemory, cfg.Logger.Named("log-store"), dog)
	if err != nil {
		return nil, err
	}
	stable, err := store.OpenStableStore(filepath.Join(cfg.Dir, stableFile), dog)
	if err != nil {
		return nil, errors.Join(err, logs.Release())
	}
	return &Reseeder{dir: cfg.Dir, logs: logs, stable: stable}, nil
}

// Close closes the stores.
func (r *Reseeder) Close() error { return errors.Join(r.stable.Close(), r.logs.Release()) }

// Reseed gives a group a snapshot with a copy of the checkpoint in dir, as a leader would: the log keeps only the entries that
// continue from it. The snapshot must be committed, and not older than the group's own. After a crash it is to be repeated.
func (r *Reseeder) Reseed(shard uint32, head SnapshotHead, dir string) error {
	stable := r.stable.Shard(shard)
	term, err := stable.CurrentTerm()
	if err != nil {
		return err
	}
	if err := stable.SetTerm(max(term, head.Term)); err != nil {
		return err
	}
	folder := groupDir(r.dir, shard)
	snapshots, err := snapshot.Open(vfs.Default, folder)
	if err != nil {
		return err
	}
	if err := errors.Join(store.SyncDir(vfs.Default, filepath.Dir(folder)), store.SyncDir(vfs.Default, folder)); err != nil {
		return err
	}
	meta := raft.SnapshotMeta{Index: head.Index, Term: head.Term, Configuration: configurationOf(head.Seats), ConfigurationIndex: head.SeatsIndex}
	if err := snapshots.Seed(dir, head.StateIndex, meta); err != nil {
		return err
	}
	log, err := r.logs.Shard(shard)
	if err != nil {
		return err
	}
	first, _ := log.FirstIndex()
	last, _ := log.LastIndex()
	var entry raft.Log
	if _, err := log.GetHead(head.Index, &entry); err != nil && !errors.Is(err, raft.ErrLogNotFound) {
		return err
	}
	if first > head.Index || entry.Term == head.Term {
		last = head.Index
	}
	return log.DeleteRange(first, last)
}
