package peer_test

import (
	"bytes"
	"fmt"
	"net"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// smallMessage is the limit of messages in most tests of this file.
const smallMessage = 600 << 10

// visitors starts a job with a count and an exact set in all regions.
func visitors(t *testing.T, w *peertest.World) *peertest.Job {
	t.Helper()
	j := peertest.NewJob(t, 1, bytes.Replace(peertest.File(), []byte("n: count()"), []byte("n: count(), ids: distinct(id)"), 1))
	for _, r := range w.Regions {
		r.Must(j.Add, j.Sources(string(r.Name), 1))
	}
	return j
}

// visit is the Advance over region a's record at an offset, which adds that many KiB of new ids to the same cell as all others.
func visit(j *peertest.Job, offset int64, kib int) *shard.Advance {
	step := j.Step(peertest.Source("a", 0), "x", offset, offset+1, "k")
	cell := crdt.NewCell(&crdt.Schema{Ops: []crdt.Op{crdt.OpRecords, crdt.OpDistinct}})
	cell.Touch(0)
	cell.Add(0, crdt.Null(), crdt.Order{})
	for i := range kib {
		cell.Add(1, crdt.Text(fmt.Sprintf("%d-%d", i, offset)+strings.Repeat("x", 1<<10-16)), crdt.Order{})
	}
	step.Deltas[0].Slot.Time, step.Deltas[0].Cell = 1000, cell.AppendTo(nil)
	return step
}

// cellsOf returns a region's cells of origin a, one after the other.
func cellsOf(t *testing.T, r *peertest.Region, j *peertest.Job) (all []byte) {
	t.Helper()
	snap, err := r.Replica.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	defer snap.Close()
	err = snap.Slots(snap.Generation(j.ID), "a", crdt.MinTime, crdt.MaxTime, func(_ crdt.Slot, cell []byte) bool {
		all = append(all, cell...)
		return true
	})
	if err != nil {
		t.Fatal(err)
	}
	return all
}

func TestACellLargerThanAMessageConverges(t *testing.T) {
	long.Test(t, "it needs much data")
	t.Parallel()
	w := peertest.New(t, peertest.Options{MaxMessage: smallMessage, Group: func(c *group.Config) { c.TrailingEntries = 1 }}, "a", "b")
	w.Between("a", "b", (*peertest.Proxy).Cut)
	j, a, b := visitors(t, w), w.Region("a"), w.Region("b")
	const steps = 100
	for i := range int64(steps) {
		a.Must(visit(j, i, 20))
	}
	if err := a.Host.Group(0).Snapshot(); err != nil {
		t.Fatal(err)
	}
	w.Between("a", "b", (*peertest.Proxy).Heal)
	b.AwaitOffset(j, peertest.Source("a", 0), steps)
	if want, got := cellsOf(t, a, j), cellsOf(t, b, j); !bytes.Equal(got, want) || b.Shard.Peers()[0].Joined < 3*smallMessage {
		t.Errorf("b has another cell, of %d bytes and %d records, or has not taken it as state; a has %d bytes", len(got), b.Records(j), len(want))
	}
}

func TestASetInPartsIsTakenAsState(t *testing.T) {
	long.Test(t, "it needs much data")
	t.Parallel()
	w := peertest.New(t, peertest.Options{MaxMessage: smallMessage, Group: func(c *group.Config) { c.TrailingEntries = 1 }}, "a", "b")
	w.Between("a", "b", (*peertest.Proxy).Cut)
	j, a, b := visitors(t, w), w.Region("a"), w.Region("b")
	a.Must(visit(j, 0, 1200), visit(j, 1, 20), visit(j, 2, 20), visit(j, 3, 20))
	if err := a.Host.Group(0).Snapshot(); err != nil { // which also writes the store
		t.Fatal(err)
	}
	w.Between("a", "b", (*peertest.Proxy).Heal)
	b.AwaitOffset(j, peertest.Source("a", 0), 4)
	if want, got := cellsOf(t, a, j), cellsOf(t, b, j); !bytes.Equal(got, want) || b.Shard.Peers()[0].Joined < 2*smallMessage {
		t.Errorf("b has another cell, of %d bytes and %d records, or has not taken it as state; a has %d bytes", len(got), b.Records(j), len(want))
	}
}

// Merging a cell of megabytes takes many heartbeats of a microsecond.
func TestTheSenderOfAStateSpeaksWhileItMerges(t *testing.T) {
	w := peertest.New(t, peertest.Options{Timing: peer.Timing{Heartbeat: time.Microsecond}}, "a", "b")
	w.Between("a", "b", (*peertest.Proxy).Cut)
	j, a := visitors(t, w), w.Region("a")
	for i := range int64(8) {
		a.Must(visit(j, i, 500))
	}
	w.Await("a chunk without cells", func() bool {
		stream, err := client(t, a).State(t.Context(), &peerv1.StateRequest{Hello: hello(), Generation: j.ID[:], Group: "a", Have: crdt.AppendFrontier(nil, nil)})
		for empty := false; err == nil; {
			var m *peerv1.StateChunk
			if m, err = stream.Recv(); m.GetEnd() {
				return empty
			}
			x, wrong := crdt.DecodeAdvance(m.GetCells()) // as a receiver of any build reads it
			empty = empty || wrong == nil && len(x.Deltas) == 0
		}
		t.Fatal(err)
		return false
	})
}

// manySources starts jobs whose summaries have more than a megabyte together.
func manySources(t *testing.T, w *peertest.World) (jobs []*peertest.Job) {
	t.Helper()
	for n := range uint64(8) {
		j := peertest.NewJob(t, n+1, peertest.File())
		for _, r := range w.Regions {
			r.Must(j.Add)
		}
		w.Region("a").Must(j.Sources("a", 4000))
		jobs = append(jobs, j)
	}
	return jobs
}

func TestSummariesLargerThanAMessageArrive(t *testing.T) {
	long.Test(t, "it needs much data")
	t.Parallel()
	w := peertest.New(t, peertest.Options{MaxMessage: maxEntries}, "a", "b")
	w.Between("a", "b", (*peertest.Proxy).Cut)
	jobs := manySources(t, w)
	w.Between("a", "b", (*peertest.Proxy).Heal)
	for _, r := range w.Regions {
		w.Await("the summaries of all jobs in "+string(r.Name), func() bool {
			told := r.Shard.Peers()[0].Told
			return !slices.ContainsFunc(jobs, func(j *peertest.Job) bool { return told[j.ID] == nil || told[j.ID].Points.Len() != 4000 })
		})
	}
}

// maxEntries is a limit of messages that leaves just enough room for a full batch of entries.
const maxEntries = 1<<20 + 1<<10

func TestALargeEntryTravelsAlone(t *testing.T) {
	w := peertest.New(t, peertest.Options{}, "a", "b")
	w.Between("a", "b", (*peertest.Proxy).Cut)
	j, a := visitors(t, w), w.Region("a")
	large := visit(j, 1, 1200)
	a.Must(visit(j, 0, 50), large)
	stream, err := client(t, a).Pull(t.Context(), grpc.MaxCallRecvMsgSize(len(shard.Encode(large))+32))
	if err == nil {
		err = stream.Send(&peerv1.PullRequest{Hello: hello(), Credit: peer.Window})
	}
	if err != nil {
		t.Fatal(err)
	}
	if list := entries(t, stream, 3); !bytes.Equal(list[2].GetCommand(), shard.Encode(large)) {
		t.Error("the last entry is another one")
	}
}

// The entry takes at least 640 ms, and a stream waits 300 ms for a message.
func TestAMessageMayTakeLongOnASlowLink(t *testing.T) {
	long.Test(t, "it waits for regions to converge")
	t.Parallel()
	w := peertest.New(t, peertest.Options{Timing: peer.Timing{Silence: 300 * time.Millisecond, Heartbeat: 50 * time.Millisecond}}, "a", "b")
	w.Between("a", "b", func(p *peertest.Proxy) { p.Throttle(10 * time.Millisecond) })
	j := visitors(t, w)
	w.Region("a").Must(visit(j, 0, 2100))
	w.Region("b").AwaitOffset(j, peertest.Source("a", 0), 1)
}

// slowWrites is a listener whose connections write a megabyte a second.
type slowWrites struct{ net.Listener }

func (l slowWrites) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	return slowWriter{conn}, err
}

type slowWriter struct{ net.Conn }

func (c slowWriter) Write(b []byte) (int, error) {
	<-time.After(time.Duration(len(b)) * time.Microsecond)
	return c.Conn.Write(b)
}

// A stream without fetches carries it as one message, which takes longer than a stream may be silent.
func TestALargeEntryInOneMessageMayTakeLongOnASlowLink(t *testing.T) {
	long.Test(t, "it waits for regions to converge")
	t.Parallel()
	w := peertest.New(t, peertest.Options{}, "a", "b")
	w.Between("a", "b", (*peertest.Proxy).Cut)
	j, b := visitors(t, w), w.Region("b")
	b.Must(j.Sources("a", 1))
	whole := &rogue{say: &peerv1.PullResponse{Entries: []*peerv1.Entry{{Index: 1, Command: shard.Encode(visit(j, 0, 2100))}}, Applied: 1}}
	pullThrough(t, b, whole, func(l net.Listener) net.Listener { return slowWrites{l} })
	b.AwaitOffset(j, peertest.Source("a", 0), 1)
}
