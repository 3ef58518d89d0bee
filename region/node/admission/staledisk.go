package admission

import (
	"context"
	"errors"
	"fmt"
	"math"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/reassignment"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

// A data folder restored from a copy has forgotten what the node acknowledged since, and nothing in it shows that. So each
// node keeps a counter. It increments it at every start and once an hour, first in its folder and then in the region's
// state. A folder whose number is below the one that any node has for it is an old copy, and the node doesn't vote with it;
// see region/raft/group/staledisk.go.
//
// Once the others have a leader without this node, the folder is put aside, and the node returns like one that lost its
// disk. While they have none, the folder stays as it is, because it may be needed. A new folder has the number 0 until the
// region has counted it, since the region may know a higher number from the node's previous folder.

// ErrStale says that a data folder is an old copy of the node's. Open puts it aside.
var ErrStale = errors.New("the data directory is an old copy: it lacks writes that the node has acknowledged. The node sets it aside when it starts, and copies the other nodes' data")

const (
	// countEvery is how often a node that runs raises its number, and countAgain is between tries.
	countEvery = time.Hour
	countAgain = time.Second
	// uncounted is the number of a folder that the region has yet to count: none is above it.
	uncounted = math.MaxUint64
)

// startCountOf returns the number that a node's folder has: 0 where an older build has written it.
func startCountOf(dir string) (uint64, error) {
	if begun, _ := datadir.Begun(dir); !begun && !datadir.Founding(dir) {
		return uncounted, nil // it holds nothing yet
	}
	number, known, err := datadir.ReadStarts(dir)
	if known && number == 0 {
		number = uncounted
	}
	return number, datadir.Wrap(dir, err)
}

// leaderSaysStale reports whether a leader of the region has seen a later state of the node's folder, which has a number. A node that
// leads has a majority without this one.
func leaderSaysStale(ctx context.Context, c config.Config, conns *router.Conns, number uint64) bool {
	if number == uncounted {
		return false
	}
	var asking sync.WaitGroup
	said := make([]uint64, len(c.Nodes))
	for i, x := range c.Nodes {
		if x.ID != c.Node {
			asking.Go(func() { said[i], _ = reassignment.AskStartCount(ctx, conns, c.Deployment, c.Node, nodeOf(x)) })
		}
	}
	asking.Wait()
	return slices.Max(said) > number
}

// putAsideIfStale puts the data folder aside where it is an old copy.
func (n *Node) putAsideIfStale(ctx context.Context) error {
	c := n.o.Config
	number, err := startCountOf(c.Data)
	if err != nil {
		return err
	}
	if leaderSaysStale(ctx, c, n.o.Conns, number) {
		kept, err := datadir.PutAside(c.Data, time.Now())
		if err == nil {
			err = datadir.WriteIdentity(c)
		}
		if err != nil {
			return datadir.Wrap(c.Data, fmt.Errorf("the data directory is an old copy that must be replaced, and can't be moved aside: %w", err))
		}
		n.o.Logger.Warn("the data folder was an old copy: what it held is kept aside, and the node gets everything from the others. Delete it "+
			"when the node is ready", "kept", filepath.Join(c.Data, kept))
		number = uncounted
	}
	n.starts.Store(number)
	return nil
}

// unappliedCounts are the numbers of folders that this node's log of shard 0 has and its state lacks.
type unappliedCounts struct {
	mu     sync.Mutex
	seen   group.Seen
	number map[string]uint64 // by the name of the note
}

// StartCount returns the region's number for a node's folder, as this node knows it. After a crash, this node's state may lack
// entries of its log until a leader is elected. Those count too, committed or not, since a folder has its number before it
// is proposed. The log may be long and is read once. Until that is done the node can't answer, and is asked again.
func (n *Node) StartCount(node string) (number uint64, known bool) {
	here := n.o.Local.Get(0)
	if here == nil || !n.unapplied.mu.TryLock() {
		return 0, false
	}
	defer n.unapplied.mu.Unlock()
	n.unapplied.seen = here.Unapplied(n.unapplied.seen, func(index uint64, command []byte) {
		if shard.KindOf(command) != shard.KindNote {
			return
		}
		if c, err := shard.Decode(command); err == nil {
			if n.unapplied.number == nil {
				n.unapplied.number = map[string]uint64{}
			}
			note := c.(*shard.Note)
			n.unapplied.number[note.Name] = max(n.unapplied.number[note.Name], reassignment.StartCountOf(shard.KeptNote{Index: index, Value: note.Value}, n.restored))
		}
	})
	name := reassignment.StartsNote(node)
	return max(n.unapplied.number[name], reassignment.StartCountOf(here.State().Note(name), n.restored)), true // the state last: what was applied meanwhile is there
}

// IsStale reports whether this node's folder has a lower number than another node has of it.
func (n *Node) IsStale(by string, number uint64) bool {
	mine := n.starts.Load()
	if number <= mine {
		return false
	}
	n.o.Logger.Warn("the data folder is an old copy: this node has no vote with it, and puts it aside once the others have a leader",
		"number", mine, "known", number, "by", by)
	return true
}

// CountStarts raises the node's number now and then, until ctx ends. It fails with ErrStale when the folder is to be put aside.
func (n *Node) CountStarts(ctx context.Context) error {
	for {
		pause := countEvery
		if err := n.countStart(ctx); errors.Is(err, ErrStale) {
			return datadir.Wrap(n.o.Config.Data, err)
		} else if err != nil {
			n.o.Logger.Debug("the node's start counter is not incremented yet", "error", err)
			pause = countAgain
		}
		if !clock.Sleep(ctx, pause) {
			return nil
		}
	}
}

// countStart increments the number once. The region's number is never above that of a counted folder, unless the folder is
// an old copy.
func (n *Node) countStart(ctx context.Context) error {
	c := n.o.Config
	if table, _, err := n.region.Reassigner.Table(); err != nil || table == nil || n.bootstrap.pending() {
		return errors.Join(err, errors.New("the region has not admitted this node yet (the node is still joining); this is retried"))
	}
	at, err := n.region.Router.Points(ctx, 0, crdt.GenerationID{})
	if err == nil {
		err = n.o.Local.Get(0).WaitApplied(ctx, at.Index) // or a number that was raised here would hide a higher one
	}
	if err != nil {
		return err
	}
	name := reassignment.StartsNote(c.Node)
	kept := n.region.Router.State(0).Note(name)
	if n.host.StaleDisk() || reassignment.StartCountOf(kept, n.restored) > n.starts.Load() {
		if !slices.ContainsFunc(n.region.Router.Nodes(), func(x router.Node) bool { return n.region.Dead(x.ID) }) && leaderSaysStale(ctx, c, n.o.Conns, n.starts.Load()) {
			return ErrStale
		}
		return errors.New("this node's data directory is an outdated copy. The node replaces the copy automatically once the other nodes are running and have a Raft leader. Start any that are down, and leave the directory as it is: until then, they may need it for a quorum")
	}
	had, _, err := datadir.ReadStarts(c.Data)
	if err != nil {
		return err
	}
	number := max(had, reassignment.StartCountOf(kept, n.restored)) + 1
	first := number
	if had == 0 { // what this node knows of the region's number may be old: the folder gets one when the region has taken it
		first = 0
	}
	if err := datadir.WriteStarts(c.Data, first); err != nil {
		return err
	}
	if first == 0 { // also where an older build has written the folder: others may know the number before this node has it
		first = uncounted
	}
	n.starts.Store(first)
	result, err := n.region.Router.Propose(ctx, 0, &shard.Note{Name: name, Revision: kept.Revision, Value: fmt.Appendf(nil, "%d", number)})
	if err == nil && !result.Code.Accepted() {
		err = fmt.Errorf("%v: %s", result.Code, result.Reason)
	}
	if err != nil || had > 0 {
		return err
	}
	if err := datadir.WriteStarts(c.Data, number); err != nil {
		return err
	}
	n.starts.Store(number)
	return nil
}
