package group

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/region/raft/group/internal/snapshot"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// seedTerm is the term of a state that no leader of this group has produced.
const seedTerm = 1

// Seed makes a group that has never run begin with the machine's checkpoint in dir, whose last command is index. The group's log begins
// after it, and its first members are first (nil: all of Config.Members, as voters). All members must be given the same state before
// any of them starts: the group would not notice a difference. Seed does nothing if the group has run already or was seeded before. dir
// stays.
func (h *Host) Seed(shard uint32, dir string, index uint64, first []Seat) (err error) {
	defer func() {
		if err != nil {
			err = fmt.Errorf("initialize the Raft group of shard %d from existing state: %w", shard, err)
		}
	}()
	if first == nil {
		first = h.cfg.seats()
	}
	if index == 0 {
		return nil // there is nothing to begin with
	}
	if h.Group(shard) != nil {
		return errors.New("internal error: a Raft group can't be seeded while it is running")
	}
	log, err := h.logs.Shard(shard)
	if err != nil {
		return err
	}
	folder := h.groupDir(shard)
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return folderError(folder, err)
	}
	snapshots, err := snapshot.Open(vfs.Default, folder)
	if err != nil {
		return err
	}
	_, hasSnapshot, err := snapshots.Newest()
	if err != nil {
		return err
	}
	stable := h.stable.Shard(shard)
	term, err := stable.CurrentTerm()
	if err != nil {
		return err
	}
	if last, _ := log.LastIndex(); hasSnapshot || last != 0 || term > seedTerm {
		return nil
	}
	if err := stable.SetTerm(seedTerm); err != nil {
		return err
	}
	for _, path := range [...]string{h.cfg.Dir, filepath.Dir(folder), folder} {
		if err := store.SyncDir(vfs.Default, path); err != nil {
			return err
		}
	}
	return snapshots.Seed(dir, index, raft.SnapshotMeta{Index: index, Term: seedTerm, Configuration: configurationOf(first), ConfigurationIndex: 1})
}

// seats returns all members as voters.
func (c *Config) seats() []Seat {
	return lists.Map(c.Members, func(m Member) Seat { return Seat{m, true} })
}

// configurationOf returns seats in Raft's form.
func configurationOf(seats []Seat) raft.Configuration {
	var out raft.Configuration
	for _, s := range seats {
		suffrage := raft.Nonvoter
		if s.Voter {
			suffrage = raft.Voter
		}
		out.Servers = append(out.Servers, raft.Server{
			Suffrage: suffrage, ID: raft.ServerID(s.ID), Address: raft.ServerAddress(s.Address),
		})
	}
	return out
}
