package peer_test

import (
	"bytes"
	"strconv"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/wan/peer"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// parted returns two regions without a link, whose logs keep nothing after a snapshot.
func parted(t *testing.T, o peertest.Options) (w *peertest.World, a, b *peertest.Region) {
	t.Helper()
	o.Timing.Again, o.Group = time.Millisecond, func(c *group.Config) { c.TrailingEntries = 1 }
	w = peertest.New(t, o, "a", "b")
	w.Between("a", "b", (*peertest.Proxy).Cut)
	return w, w.Region("a"), w.Region("b")
}

func truncateLog(t *testing.T, r *peertest.Region) {
	t.Helper()
	if err := r.Host.Group(0).Snapshot(); err != nil {
		t.Fatal(err)
	}
}

// interruptTransfer lets less than a chunk through at a time, until b has staged one. The link is cut afterwards.
func interruptTransfer(w *peertest.World) {
	link := w.Link("b", "a")
	w.Await("a staged chunk", func() bool {
		link.HealFor(peer.ChunkBytes * 3 / 4)
		w.Await("the link to break", link.IsCut)
		return w.Region("b").Shard.Peers()[0].Joined > 0
	})
}

func TestAStateTransferResumesAndIsFollowedByTheEntriesAfterIt(t *testing.T) {
	t.Parallel()
	w, a, b := parted(t, peertest.Options{})
	j := visitors(t, w)
	a.Must(visit(j, 0, 1000), visit(j, 1, 1))
	truncateLog(t, a)
	interruptTransfer(w)
	a.Must(visit(j, 2, 1))
	w.Between("a", "b", (*peertest.Proxy).Heal)
	b.AwaitOffset(j, peertest.Source("a", 0), 3)
	want, taken := cellsOf(t, a, j), b.Shard.Peers()[0].Joined
	if !bytes.Equal(cellsOf(t, b, j), want) || int(taken) > len(want)*11/10 {
		t.Errorf("b has %d records, and has taken %d bytes of a state of %d", b.Records(j), taken, len(want))
	}
}

func TestATransferOfTablesResumes(t *testing.T) {
	t.Parallel()
	const rows, size = 60, 15_000
	w, a, b := parted(t, peertest.Options{})
	beginTables(t, w)
	writer := newSession(1)
	for i := range rows {
		a.Must(write(a, table.TypeSet, strconv.Itoa(i), writer.op(table.Insert, strings.Repeat("x", size))))
	}
	truncateLog(t, a)
	interruptTransfer(w)
	a.Must(write(a, table.TypeUpDown, "later", writer.op(table.Increment, "")))
	w.Between("a", "b", (*peertest.Proxy).Heal)
	awaitTables(t, w)
	if taken := b.Shard.Peers()[0].Joined; taken > rows*size*11/10 {
		t.Errorf("b has taken %d bytes of a state of %d", taken, rows*size)
	}
}

// beginTransfer asks a region for its state, as region b.
func beginTransfer(t *testing.T, a *peertest.Region, j *peertest.Job) (id uint64) {
	t.Helper()
	a.World.Await("a resumable transfer", func() bool {
		request := &peerv1.StateRequest{Hello: hello(), Generation: j.ID[:], Group: "a", Have: crdt.AppendFrontier(nil, nil), Resumable: true}
		stream, err := client(t, a).State(t.Context(), request)
		if err != nil {
			t.Fatal(err)
		}
		first, _ := stream.Recv()
		id = first.GetHead().GetTransfer()
		return id != 0
	})
	return id
}

func TestATransferThatTheSenderHasDroppedStartsAgain(t *testing.T) {
	t.Parallel()
	w, a, b := parted(t, peertest.Options{})
	j := visitors(t, w)
	a.Must(visit(j, 0, 1000), visit(j, 1, 1))
	truncateLog(t, a)
	interruptTransfer(w)
	a.Must(visit(j, 2, 100))
	beginTransfer(t, a, j) // of other bytes, in its place
	w.Between("a", "b", (*peertest.Proxy).Heal)
	b.AwaitOffset(j, peertest.Source("a", 0), 3)
	if !bytes.Equal(cellsOf(t, b, j), cellsOf(t, a, j)) {
		t.Errorf("b has another cell, of %d records", b.Records(j))
	}
}

func TestBothEndsReleaseATransferThatIsNotResumed(t *testing.T) {
	t.Parallel()
	memory := new(budgettest.Memory)
	w, a, b := parted(t, peertest.Options{Memory: memory, Timing: peer.Timing{Resume: 500 * time.Millisecond}})
	j := visitors(t, w)
	a.Must(visit(j, 0, 6000), visit(j, 1, 1))
	truncateLog(t, a)
	link := w.Link("b", "a")
	link.HealFor(peer.ChunkBytes)
	w.Await("the transfer to be released", func() bool { return link.IsCut() && !b.Shard.Joining() && memory.Used() == 0 })
	if peak := memory.Peak(); peak > 5<<20 {
		t.Errorf("the sender has held %d bytes", peak)
	}
}

func TestATransferIsRefusedForAnotherIDOrBeyondItsEnd(t *testing.T) {
	t.Parallel()
	w, a, _ := parted(t, peertest.Options{})
	id := beginTransfer(t, a, visitors(t, w))
	for _, request := range []*peerv1.TransferRequest{{Hello: hello(), Transfer: id + 2}, {Hello: hello(), Transfer: id, Offset: 1 << 63}} {
		stream, err := client(t, a).Transfer(t.Context())
		if err != nil {
			t.Fatal(err)
		}
		_ = stream.Send(request) // Recv has the status
		if _, err := stream.Recv(); status.Code(err) != codes.NotFound {
			t.Errorf("%v: %v", request, err)
		}
	}
}
