package emittest

import (
	"context"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
)

// Relay passes connections on to a server, like a firewall that can forget them.
type Relay struct {
	Address string
	// Fault is what Hangs does to the open connections.
	Fault Fault

	mu   sync.Mutex
	open []*relayed
}

// Fault is a way in which a connection goes silent.
type Fault int

// The faults.
const (
	// Swallows passes nothing on, but TCP still acknowledges it, as with a proxy that hangs.
	Swallows Fault = iota
	// DropsPackets also ends the acknowledgements. It needs Linux.
	DropsPackets
	// SwallowsResponses still passes the requests on.
	SwallowsResponses
	// Stalls passes everything on after a second more than a hang takes.
	Stalls
)

const stallsFor = 4 * time.Second

// relayed is a connection through a Relay.
type relayed struct {
	client, backend net.Conn
	fault           atomic.Pointer[Fault] // nil while there is none
	recovers        time.Time             // from Stalls; set before fault
}

// NewRelay returns one that runs until the test ends.
func NewRelay(t *testing.T, server string) *Relay {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	r := &Relay{Address: l.Addr().String()}
	var relays sync.WaitGroup
	t.Cleanup(func() {
		l.Close()
		relays.Wait()
	})
	relays.Go(func() {
		var all []net.Conn
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			all = append(all, client)
			if backend, err := net.Dial("tcp", server); err == nil {
				all = append(all, backend)
				c := &relayed{client: client, backend: backend}
				r.mu.Lock()
				r.open = append(r.open, c)
				r.mu.Unlock()
				relays.Go(func() { c.pass(t.Context(), client, backend) })
				relays.Go(func() { c.pass(t.Context(), backend, client) })
			}
		}
		for _, c := range all {
			c.Close()
		}
	})
	return r
}

func (c *relayed) pass(ctx context.Context, to, from net.Conn) {
	buffer := make([]byte, 32<<10)
	for {
		n, err := from.Read(buffer)
		switch fault := c.fault.Load(); {
		case fault == nil, *fault == SwallowsResponses && to == c.backend:
		case *fault == Stalls:
			clock.Sleep(ctx, time.Until(c.recovers))
		default:
			return
		}
		if _, lost := to.Write(buffer[:n]); err != nil || lost != nil {
			to.Close()
			return
		}
	}
}

// Silence gives the open connections the Fault. Later ones work.
func (r *Relay) Silence(t *testing.T) {
	t.Helper()
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.open {
		c.recovers = time.Now().Add(stallsFor)
		c.fault.Store(new(r.Fault))
		if r.Fault != DropsPackets {
			continue
		}
		if err := dropPackets(c.client); err != nil && !errors.Is(err, net.ErrClosed) {
			t.Errorf("drop a connection's packets: %v", err)
		}
	}
	r.open = nil
}

// hangsFor is how long a hang may delay a batch. The libraries' own timeouts are longer.
const hangsFor = 9 * time.Second

// Hangs sends a row twice, with rising revisions, and makes the open connections silent in the middle of the second batch. That batch must
// end by itself: with hang.ErrHangs and a retry that succeeds, or without an error if the driver retries. It ends with revision 3.
func (r *Relay) Hangs(t *testing.T, opener emit.Opener, spec emit.Spec, row rows.Row) (hung error) {
	t.Helper()
	version := func(revision uint64) rows.Row {
		row.Revision = revision
		return row
	}
	if err := Send(t, opener, spec, "first", version(1)); err != nil {
		t.Fatal(err)
	}
	o, err := opener.Open(t.Context(), spec)
	if err != nil {
		t.Fatal(err)
	}
	defer o.Close()
	if err := o.Write(t.Context(), []rows.Row{version(2)}); err != nil {
		t.Fatal(err)
	}
	r.Silence(t)
	ctx, cancel := context.WithTimeout(t.Context(), hangsFor)
	defer cancel()
	if hung = o.Write(ctx, []rows.Row{version(3)}); hung == nil {
		hung = o.Commit(ctx, "lost")
	}
	if ctx.Err() != nil {
		t.Fatalf("the batch still hangs: %v", hung)
	}
	if hung == nil {
		return nil
	}
	o.Close()
	if err := Send(t, opener, spec, "retried", version(2), version(3)); err != nil {
		t.Errorf("the retry: %v", err)
	}
	return hung
}

// WantRevisions checks the revisions of the rows that a target has, in any order.
func WantRevisions(t *testing.T, rows []Row, want ...uint64) {
	t.Helper()
	got := lists.Map(rows, func(r Row) uint64 { return r.Revision })
	if slices.Sort(got); !slices.Equal(got, want) {
		t.Errorf("the target has the revisions %v, want %v", got, want)
	}
}
