package group

import (
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/internal/mutant"
)

// votedLog is the log as Raft writes it. It stores the term before any entries of that term.
type votedLog struct {
	countedLog
	votes *votes
}

// StoreLog stores one entry durably.
func (l votedLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs stores entries durably.
func (l votedLog) StoreLogs(entries []*raft.Log) error {
	if !mutant.On("term-behind-its-entries") {
		if err := l.votes.settle(); err != nil {
			return err
		}
	}
	return l.countedLog.StoreLogs(entries)
}

// votedSnapshots is the same for snapshots.
type votedSnapshots struct {
	*snapshotStore
	votes *votes
}

// Create begins a snapshot, see snapshotStore.
func (s votedSnapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	if err := s.votes.settle(); err != nil {
		return nil, err
	}
	return s.snapshotStore.Create(version, index, term, configuration, configurationIndex, t)
}
