package group

import (
	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/snapshot"
	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// termFirstLog is the log as Raft writes it. It stores the term before any entries of that term.
type termFirstLog struct {
	countedLog
	votes *store.Votes
}

// StoreLog stores one entry durably.
func (l termFirstLog) StoreLog(entry *raft.Log) error { return l.StoreLogs([]*raft.Log{entry}) }

// StoreLogs stores entries durably.
func (l termFirstLog) StoreLogs(entries []*raft.Log) error {
	if err := l.votes.FlushTerm(); err != nil {
		return err
	}
	return l.countedLog.StoreLogs(entries)
}

// termFirstSnapshots is the same for snapshots.
type termFirstSnapshots struct {
	*snapshot.Store
	votes *store.Votes
}

// Create begins a snapshot, see snapshot.Store.
func (s termFirstSnapshots) Create(version raft.SnapshotVersion, index, term uint64, configuration raft.Configuration,
	configurationIndex uint64, t raft.Transport) (raft.SnapshotSink, error) {
	if err := s.votes.FlushTerm(); err != nil {
		return nil, err
	}
	return s.Store.Create(version, index, term, configuration, configurationIndex, t)
}
