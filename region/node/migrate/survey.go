package migrate

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/replica"
)

// stored is what a data directory has of one replica.
type stored struct {
	id      int
	group   group.StoredGroup
	data    string // the store's, or the newest snapshot's if a crash has kept the store from taking that; "" for neither
	applied uint64 // of data
	format  uint32 // of data
	history *history
}

// commands calls each with the commands of the replica's log that its data lacks.
func (s *stored) commands(raft *group.Stored, each func(index uint64, command []byte) error) error {
	return raft.Commands(uint32(s.id), s.applied, s.group.End.Index, each)
}

// readStored reads the replica of a shard. It returns nil if there is none, or it is empty or marked as damaged: such a replica gets
// its state from a leader.
func readStored(dir string, raft *group.Stored, id int) (*stored, error) {
	store := datadir.Shard(dir, id)
	if _, err := os.Stat(store); errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if damaged, err := replica.MarkedDamaged(store); damaged || err != nil {
		return nil, err
	}
	g, err := raft.Group(uint32(id))
	if err != nil || g.End.Index == 0 {
		return nil, err
	}
	s, fsys := &stored{id: id, group: g, history: newHistory()}, readOnly{vfs.Default}
	s.data, err = keyspace.CurrentData(fsys, store)
	if s.data != "" {
		s.history, s.applied, _, err = readHistory(fsys, s.data)
	}
	if err == nil && s.applied < g.SnapshotIndex {
		s.data = g.SnapshotState
		s.history, s.applied, _, err = readHistory(fsys, s.data)
	}
	if err != nil {
		return nil, err
	}
	s.format = s.history.format
	return s, s.commands(raft, s.history.follow)
}

// Survey says what a start of this build does with a data directory.
type Survey struct {
	// Underway says that a conversion has begun. The other fields are zero then.
	Underway bool
	// Format is the least that a replica has at the end of its log. It is 0 if this build has run on the directory, or nothing has.
	Format uint32
	// Jobs have retired rules at the end of the logs. They are in the order of their names.
	Jobs []Job
	// Converts says that the start converts the directory. Without Jobs, and in the previous release's format, the reason is only that the
	// stores lack the end of their logs, which a graceful stop mends.
	Converts bool
}

// Inspect surveys a data directory of so many shards. It changes nothing. A node may be running on the directory; it then fails
// if that node replaces a file meanwhile.
func Inspect(dir string, shards int) (s Survey, err error) {
	s.Underway = datadir.Converting(dir)
	if s.Underway || !datadir.IsUnchecked(dir) {
		return s, nil
	}
	raft, err := group.ReadStored(readOnly{vfs.Default}, filepath.Join(dir, datadir.RaftFolder))
	if err != nil {
		return s, err
	}
	defer func() { err = errors.Join(err, raft.Close()) }()
	jobs := map[string]Job{}
	for id := range shards {
		r, err := readStored(dir, raft, id)
		if err != nil {
			return s, fmt.Errorf("read shard %d: %w", id, err)
		}
		if r == nil {
			continue
		}
		s.Format, s.Converts = min(cmp.Or(s.Format, r.history.format), r.history.format), s.Converts || r.history.needsConversion()
		for _, j := range r.history.jobs {
			jobs[j.Name] = j
		}
	}
	s.Jobs = slices.SortedFunc(maps.Values(jobs), func(a, b Job) int { return cmp.Compare(a.Name, b.Name) })
	return s, nil
}

// Advice tells an operator which path of the upgrade applies. It is "" if there is no upgrade to make.
func (s Survey) Advice() string {
	const convert = "stop all nodes of the region, and start them with this version, which converts the data"
	switch {
	case s.Underway:
		return "the conversion of the data has begun: start all nodes of the region with this version, which continues it"
	case s.Format == 0 || (s.Format > format.Previous && !s.Converts):
		return ""
	case s.Format < format.Previous:
		return fmt.Sprintf("the data has storage format %d, so a rolling upgrade is not possible: %s", s.Format, convert)
	case len(s.Jobs) > 0:
		return fmt.Sprintf("these jobs follow rules that this version lacks, so a rolling upgrade is not possible: %s. Either %s; or first replay them on the present version, "+
			"and let it drop their old generations", strings.Join(lists.Map(s.Jobs, Job.String), ", "), convert)
	case s.Converts:
		return "a rolling upgrade is possible, provided that the node is stopped gracefully: its stores have yet to take commands that only the present version can apply"
	}
	return fmt.Sprintf("the data has storage format %d, so a rolling upgrade is possible: restart one node at a time, and then run `watershed upgrade --to %d`", s.Format, format.Newest)
}
