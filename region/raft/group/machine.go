package group

import (
	"errors"
	"fmt"
	"io"
	"path/filepath"
	"sync/atomic"

	"github.com/cockroachdb/pebble/v2/vfs"
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/raft/group/internal/snapshot"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// Machine is the deterministic state machine behind a group. It persists itself. Its disk may lag behind what was applied, as long as
// the log still holds the difference. One goroutine calls Apply, Checkpoint and Restore; any may call AppliedIndex.
type Machine interface {
	// Apply applies the command at index; indexes rise, and not every index is a command's. The result goes to the proposer
	// if that is this node, and is dropped elsewhere. Apply may retain command. It must not change it, and must be deterministic.
	Apply(index uint64, command []byte) any
	// AppliedIndex returns the index of the last command that the machine holds. It is asked after the machine was
	// opened and after Restore: commands at or below it are not applied again.
	AppliedIndex() uint64
	// Checkpoint makes everything applied durable and writes a consistent copy of it to dir, which it makes (its parent
	// exists, on the file system the group's folder is on; hard links will do). The index is read from the copy itself.
	Checkpoint(dir string) (index uint64, err error)
	// Restore replaces all state with the checkpoint in dir, durably and atomically. It may link tables in dir, but changes
	// nothing there: dir remains a snapshot.
	Restore(dir string) error
}

// Damageable is a Machine that is told of damage, by any goroutine: an entry that differs from what was proposed, after which nothing
// more is applied, or a changed file of a snapshot.
type Damageable interface{ Damaged(err error) }

// Verifiable is a Machine whose tables have checksums of their own. Any goroutine may have one of a checkpoint verified.
type Verifiable interface{ VerifyTable(path string) error }

// Upgraded is a Machine whose log may have commands that another build has applied otherwise than this one would.
type Upgraded interface {
	// WasUpgraded reports whether that is so for the commands that it has when its group starts.
	WasUpgraded() bool
}

var (
	errReplaying = errors.New("can't take a Raft snapshot yet: the replica is still replaying log entries that it applied before the restart; this is temporary")
	errSkipped   = errors.New("the Raft log entry is skipped: the replica has already applied it (not a failure)")
)

// checkpointFolder, in a group's folder, holds a checkpoint until a snapshot takes it.
const checkpointFolder = "checkpoint"

// fsm drives a Machine for Raft. Everything in it but the counters belongs to Raft's goroutine for state machines.
type fsm struct {
	machine        Machine
	log            *store.ShardLog // has the data of unread entries
	fs             vfs.FS
	dir            string // the group's folder, for checkpoints in progress
	applied        *appliedIndex
	backlog        *Backlog
	configurations configurations
	lastSeen       uint64 // last command that Raft handed over
	skipThrough    uint64 // commands at or below are in the machine already
	damaged        error  // of an entry: nothing from there on is applied

	limitEntries, limitBytes uint64
	entries, bytes           atomic.Uint64 // commands seen since the last snapshot
	due                      chan struct{} // gets a value when a snapshot is due; never blocks
	sizes, retainable        logSizes      // for Config.TrailingBytes, and with RetainBytes
}

var _ raft.FSM = (*fsm)(nil)

// Apply hands a command to the machine, unless the machine's state already includes it.
func (f *fsm) Apply(entry *raft.Log) any {
	f.lastSeen = entry.Index
	defer f.backlog.applied(entry.Index)
	size := commandSize(entry)
	f.count(size)
	f.sizes.add(entry.Index, size)
	f.retainable.add(entry.Index, size)
	if entry.Index <= f.skipThrough {
		return errSkipped
	}
	if f.damaged == nil {
		entry, f.damaged = withData(f.log, entry)
		if f.damaged == nil {
			f.damaged = checkEntry(entry)
		}
		if m, ok := f.machine.(Damageable); ok && f.damaged != nil {
			m.Damaged(f.damaged)
		}
	}
	if f.damaged != nil {
		return f.damaged
	}
	result := f.machine.Apply(entry.Index, entry.Data)
	f.applied.advance(entry.Index)
	return result
}

func (f *fsm) count(size int) {
	entries, bytes := f.entries.Add(1), f.bytes.Add(uint64(size))
	if entries >= f.limitEntries || bytes >= f.limitBytes {
		clock.Wake(f.due)
	}
}

// Snapshot takes a checkpoint of the machine. It blocks Apply, so it does nothing more.
func (f *fsm) Snapshot() (raft.FSMSnapshot, error) {
	if f.lastSeen < f.skipThrough { // Raft would give the snapshot an index below its state's
		return nil, errReplaying
	}
	dir := filepath.Join(f.dir, checkpointFolder)
	if err := f.fs.RemoveAll(dir); err != nil {
		return nil, fmt.Errorf("clear the checkpoint directory: %w", err)
	}
	index, err := f.machine.Checkpoint(dir)
	if err != nil {
		return nil, fmt.Errorf("checkpoint: %w", err)
	}
	if applied := f.applied.get(); index != applied {
		return nil, fmt.Errorf("internal error: the checkpoint is at Raft index %d, expected the applied index %d", index, applied)
	}
	f.entries.Store(0)
	f.bytes.Store(0)
	return snapshot.NewCheckpoint(f.fs, dir, index), nil
}

// Restore replaces the machine's state with a snapshot.
func (f *fsm) Restore(archive io.ReadCloser) error {
	defer archive.Close()
	dir, index, err := snapshot.StateOf(archive)
	if err != nil {
		return err
	}
	if err := f.machine.Restore(dir); err != nil {
		return fmt.Errorf("restore snapshot: %w", err)
	}
	if applied := f.machine.AppliedIndex(); applied != index {
		return fmt.Errorf("corrupt Raft snapshot: the state restored from a Raft snapshot is at index %d, but the snapshot declares index %d", applied, index)
	}
	f.lastSeen, f.skipThrough = index, index
	f.backlog.applied(index)
	f.applied.advance(index)
	return nil
}
