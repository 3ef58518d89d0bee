package migrate

import (
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/raft/group"
)

// leaderless is a node that runs in the previous format. It has snapshots of some shards, and can't make any.
type leaderless map[int]string

func (leaderless) standings() map[int]standing {
	running := standing{Node: "n1", vote: vote{Chosen: true, State: &state{Format: format.Previous}}}
	return map[int]standing{0: running, 1: running}
}

func (n leaderless) open(id int) (group.SnapshotHead, string, io.Closer, error) {
	if n[id] == "" {
		return group.SnapshotHead{}, "", nil, errNoSnapshot
	}
	return group.SnapshotHead{Index: snapshotIndex, StateIndex: snapshotIndex}, n[id], io.NopCloser(nil), nil
}

const snapshotIndex = 7

var threeVoters = []group.Seat{{ID: "n0", Voter: true}, {ID: "n1", Voter: true}, {ID: "n2", Voter: true}}

func newSnapshot(t *testing.T) string {
	dir := filepath.Join(t.TempDir(), "snapshot")
	check(t, withStore(t.TempDir(), func(s *keyspace.Store) error {
		if err := s.Apply(&keyspace.Writes{Index: snapshotIndex}); err != nil {
			return err
		}
		_, _, err := s.Checkpoint(dir)
		return err
	}))
	return dir
}

// A node lags in two shards, beside one that runs. The third is down.
func TestALaggingNodeCanGoBackUntilItHasEverySnapshot(t *testing.T) {
	d, votes := &Directory{o: Options{Logger: hclog.NewNullLogger()}}, make(chan struct{}, 2)
	d.o.Config.Data = t.TempDir()
	begin := func() error {
		votes <- struct{}{}
		return nil
	}
	for id := range 2 {
		c := &candidate{id: id, dir: filepath.Join(d.o.Config.Data, datadir.ConversionFolder, strconv.Itoa(id)), old: &stored{},
			logger: d.o.Logger, begin: begin, progress: &d.progress}
		c.now.Store(&standing{Node: "n0", Origin: origin{End: group.Position{Term: 1, Index: 5}}, Seats: threeVoters})
		d.candidates = append(d.candidates, c)
	}
	other := leaderless{0: newSnapshot(t)}
	heard := poll{standings: []map[int]standing{other.standings()}, silent: map[string]error{"n2": os.ErrDeadlineExceeded}}
	advanceTwice := func() {
		for range 2 {
			check(t, d.advance(t.Context(), heard, dialTo(other, 1<<20)))
		}
	}

	advanceTwice()
	for _, want := range []string{"shard 1 lags", "waits for n2", "start the earlier version on this node"} {
		if !strings.Contains(d.Status(), want) || len(votes) > 0 {
			t.Errorf("after %d votes the status is %q, want %q", len(votes), d.Status(), want)
		}
	}

	other[1] = newSnapshot(t)
	advanceTwice()
	if status := d.Status(); !strings.HasPrefix(status, Converting) || !strings.Contains(status, "2 are agreed on") || strings.Contains(status, " 0 KiB") {
		t.Errorf("with both snapshots the status is %q", status)
	}
}

func TestAReplicaWhoseStateMayBeFinalWaitsForTheMissingNode(t *testing.T) {
	self, others := accepted, []standing{leaderless{}.standings()[0]}
	self.Node = "n0"
	self.State = &state{Head: group.SnapshotHead{Seats: threeVoters}}
	advice := self.obstacle(others).advice(3, "n2 (connection refused)", true)
	if self.canEnd(others) || !strings.Contains(advice, "shard 3 was interrupted") || !strings.Contains(advice, "waits for n2") || strings.Contains(advice, "earlier version") {
		t.Errorf("it can end: %t. The advice is %q", self.canEnd(others), advice)
	}
}
