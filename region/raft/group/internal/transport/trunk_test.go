package transport

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"os"
	"reflect"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"

	"github.com/watershed-db/watershed/region/raft/group/internal/store"
)

// trunked is two nodes with trunks, of which the first leads.
type trunked struct {
	t       *testing.T
	a, b    *Listener
	trunks  [2]*Trunks
	address raft.ServerAddress // of b
}

func newTrunked(t *testing.T) *trunked {
	x := &trunked{t: t, a: testListener(t, named("a")), b: testListener(t, named("b"))}
	x.address = raft.ServerAddress(x.b.net.Addr().String())
	for i, l := range []*Listener{x.a, x.b} {
		x.trunks[i] = must(NewTrunks(l, patience))
		t.Cleanup(func() { x.trunks[i].Close() })
	}
	awaitCondition(t, "a trunk", func() bool { return x.trunks[0].small.to(x.toB()) != nil })
	return x
}

func (x *trunked) toB() endpoint { return endpoint{"b", string(x.address)} }

// transport starts the transport of a shard at a node. It answers nothing.
func (x *trunked) transport(l *Listener, shard uint32) *Transport {
	cfg := Config{Listener: l, Shard: shard, Log: new(store.ShardLog)}
	if l == x.a {
		cfg.Trunks = x.trunks[0]
	}
	return testTransport(x.t, cfg)
}

// follower starts a transport at b that accepts all calls, and passes them on.
func (x *trunked) follower(shard uint32) (*Transport, <-chan *raft.AppendEntriesRequest) {
	tr, calls := x.transport(x.b, shard), make(chan *raft.AppendEntriesRequest, 1000)
	answered(tr, func(args *raft.AppendEntriesRequest) *raft.AppendEntriesResponse {
		calls <- args
		return &raft.AppendEntriesResponse{Term: 1, Success: true}
	})
	return tr, calls
}

func (x *trunked) pipeline(from *Transport) raft.AppendPipeline {
	p := must(from.AppendEntriesPipeline("b", x.address))
	x.t.Cleanup(func() { p.Close() })
	return p
}

func entryAt(index uint64, size int) *raft.AppendEntriesRequest {
	return &raft.AppendEntriesRequest{Term: 1, PrevLogEntry: index - 1, PrevLogTerm: 1, Entries: []*raft.Log{{Index: index, Term: 1, Data: make([]byte, size)}}}
}

func TestMessagesKeepTheirOrderOverAllConnections(t *testing.T) {
	x := newTrunked(t)
	_, calls := x.follower(1)
	p := x.pipeline(x.transport(x.a, 1))
	awaitCondition(t, "a trunk for large calls", func() bool { return x.trunks[0].large.to(x.toB()) != nil })
	const n = unreadAnswers
	for i := range uint64(n) {
		must(p.AppendEntries(entryAt(i+2, []int{10, 10, 1 << 20, 10, 10, largeCalls.maxCall, 10, 10}[i%8]), new(raft.AppendEntriesResponse)))
	}
	for i := range uint64(n) {
		if call, answer := <-calls, <-p.Consumer(); call.Entries[0].Index != i+2 || answer.Request().Entries[0].Index != i+2 || !answer.Response().Success {
			t.Fatalf("message %d came as %d, and was answered as %d", i+2, call.Entries[0].Index, answer.Request().Entries[0].Index)
		}
	}
	if k := x.trunks[0].small.to(x.toB()); k.mu.last == 0 || k.mu.last > n*3/4 {
		t.Errorf("%d of %d messages took the trunk, of which a quarter are large", k.mu.last, n)
	}
	if k := x.trunks[0].large.to(x.toB()); k.mu.last == 0 || k.mu.last > n/8 {
		t.Errorf("%d of %d messages took the trunk for large calls, which an eighth fit", k.mu.last, n)
	}
}

func TestASlowGroupHoldsUpNoOtherOnATrunk(t *testing.T) {
	x := newTrunked(t)
	x.transport(x.b, 1) // answers nothing
	x.follower(2)
	answers := make(chan error, 100)
	send := func(shard uint32) {
		x.trunks[0].small.to(x.toB()).send(shard, entryAt(2, 10), nil, func(a trunkAnswer, err error) {
			if shard != 1 {
				answers <- err
			}
		})
	}
	for range 2 * trunkBacklog {
		send(1)
		send(2)
		if err := <-answers; err != nil {
			t.Fatal(err)
		}
	}
	if send(3); !errors.Is(<-answers, errNoAnswer) {
		t.Error("a group that does not run there has answered")
	}
}

func TestLargeCallsAvoidATrunkThatSlowGroupsHaveFilled(t *testing.T) {
	x := newTrunked(t)
	x.transport(x.b, 1) // answers nothing
	size := smallCalls.maxCall + 1
	awaitCondition(t, "a trunk for large calls", func() bool { return x.trunks[0].to(x.toB(), size) != nil })
	for range maxLargeCalls {
		x.trunks[0].to(x.toB(), size).send(1, entryAt(2, size), nil, func(trunkAnswer, error) {})
	}
	if x.trunks[0].to(x.toB(), size) != nil {
		t.Error("one more large call would wait behind the others")
	}
}

// A follower that starts again has forgotten what is committed, and no connection that the leader uses need end by that.
func TestARestartIsSeenThroughATrunk(t *testing.T) {
	x := newTrunked(t)
	leader := x.transport(x.a, 1)
	var seen []uint64
	for range 2 {
		follower, _ := x.follower(1)
		for range 2 {
			if err := leader.call("b", x.address, &raft.AppendEntriesRequest{Term: 1}, new(raft.AppendEntriesResponse)); err != nil {
				t.Fatal(err)
			}
			seen = append(seen, leader.ended())
		}
		follower.Close()
	}
	if seen[0] != seen[1] || seen[1] == seen[2] || seen[2] != seen[3] {
		t.Errorf("connections that have ended, with a restart after the second heartbeat: %v", seen)
	}
}

func TestATrunkThatEndsFailsItsCalls(t *testing.T) {
	x := newTrunked(t)
	x.transport(x.b, 1) // answers nothing
	p := x.pipeline(x.transport(x.a, 1))
	must(p.AppendEntries(entryAt(2, 10), new(raft.AppendEntriesResponse)))
	x.trunks[1].Close()
	if f := <-p.Consumer(); f.Error() == nil || f.Response().Success {
		t.Errorf("the answer is %+v", f.Response())
	}
	if _, err := p.AppendEntries(entryAt(3, 10), new(raft.AppendEntriesResponse)); err == nil {
		t.Error("the pipeline goes on")
	}
}

// The group's pooled connection hangs too. No call may wait for its timeout.
func TestATrunkThatHangsIsReplacedWithTheGroupsConnections(t *testing.T) {
	x := newTrunked(t)
	x.follower(1)
	leader := x.transport(x.a, 1)
	if err := leader.AppendEntries("b", x.address, entryAt(2, 10), new(raft.AppendEntriesResponse)); err != nil {
		t.Fatal(err)
	}
	hang(x.b)
	hung := x.trunks[0].small.to(x.toB())
	awaitCondition(t, "a response", func() bool {
		err := leader.call("b", x.address, &raft.AppendEntriesRequest{Term: 1}, new(raft.AppendEntriesResponse))
		if errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal(err)
		}
		return err == nil
	})
	awaitCondition(t, "a new trunk", func() bool { k := x.trunks[0].small.to(x.toB()); return k != nil && k != hung })
}

func TestATrunksPingIsAnsweredWhileItsGroupIsSlow(t *testing.T) {
	x := newTrunked(t)
	x.transport(x.b, 1) // answers nothing
	k := x.trunks[0].small.to(x.toB())
	k.send(1, entryAt(2, 10), nil, func(trunkAnswer, error) {})
	k.watchdog.Stop() // a busy machine must not end the trunk
	k.ping(t.Context())
	awaitCondition(t, "the ping's response", func() bool { return k.unanswered() == 1 })
}

// writeLog is a connection that notes how many answers each write has.
type writeLog struct {
	net.Conn
	answers []int
}

func (w *writeLog) SetWriteDeadline(time.Time) error { return nil }

func (w *writeLog) Write(b []byte) (int, error) {
	w.answers = append(w.answers, len(b)/answerSize)
	return len(b), nil
}

func TestAnswersShareAWriteEvenIfTheyAreSlow(t *testing.T) {
	for name, c := range map[string]struct {
		after []time.Duration // in milliseconds
		want  []int
	}{
		"prompt":             {[]time.Duration{0, 1, 2}, []int{3}},
		"after a slow fsync": {[]time.Duration{13, 17, 20}, []int{3}},
		"one slow group":     {[]time.Duration{1000, 13, 1, 20}, []int{1, 2, 1}},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var calls []dispatchedCall
				for i, after := range c.after {
					call := dispatchedCall{id: uint32(i), to: new(stream), response: make(chan raft.RPCResponse, 1)}
					time.AfterFunc(after*time.Millisecond, func() { call.response <- raft.RPCResponse{Response: new(raft.AppendEntriesResponse)} })
					calls = append(calls, call)
				}
				conn := new(writeLog)
				(&trunkServer{conn: conn}).answer(calls)
				if !slices.Equal(conn.answers, c.want) {
					t.Errorf("the writes have %v answers, want %v", conn.answers, c.want)
				}
			})
		})
	}
}

func batchOf(calls ...trunkCall) []byte {
	b := make([]byte, 4)
	for _, c := range calls {
		b = c.appendTo(b)
	}
	binary.BigEndian.PutUint32(b, uint32(len(b)-4))
	return b
}

var fullCall = trunkCall{id: 1, shard: 2, args: &raft.AppendEntriesRequest{
	RPCHeader: raft.RPCHeader{ProtocolVersion: 3, ID: []byte("a"), Addr: []byte("a:1")},
	//lint:ignore SA1019 Raft still fills it in
	Leader: []byte("a:2"),
	Term:   4, PrevLogEntry: 5, PrevLogTerm: 6, LeaderCommitIndex: 7,
	Entries: []*raft.Log{{Index: 6, Term: 8, Type: raft.LogBarrier, Data: []byte("d"), Extensions: []byte("e"), AppendedAt: time.Unix(0, 9)}, {Index: 7}},
}}

func TestATrunkCarriesEveryField(t *testing.T) {
	for of, n := range map[reflect.Type]int{
		reflect.TypeFor[raft.AppendEntriesRequest](): 7, reflect.TypeFor[raft.RPCHeader](): 3, reflect.TypeFor[raft.AppendEntriesResponse](): 5,
	} {
		if of.NumField() != n {
			t.Errorf("%v has %d fields, and trunks know %d", of, of.NumField(), n)
		}
	}
	want := []trunkCall{fullCall, fullCall}
	if got, err := readBatch(bytes.NewReader(batchOf(want...)), smallCalls.maxBatch); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %+v, %v", got, err)
	}
	for _, a := range []trunkAnswer{{id: 1, none: true}, {incarnation: 2, resp: raft.AppendEntriesResponse{Term: 3, LastLog: 4, Success: true}},
		{resp: raft.AppendEntriesResponse{NoRetryBackoff: true}}} {
		if got := decodeAnswer((*[answerSize]byte)(a.appendTo(nil))); !reflect.DeepEqual(got, a) {
			t.Errorf("%+v came as %+v", a, got)
		}
	}
}

func FuzzTrunkBatch(f *testing.F) {
	f.Add(batchOf(fullCall))
	f.Fuzz(func(t *testing.T, raw []byte) {
		if calls, err := readBatch(bytes.NewReader(raw), smallCalls.maxBatch); err == nil && !bytes.HasPrefix(raw, batchOf(calls...)) {
			t.Errorf("%x is read as %+v", raw, calls)
		}
	})
}

// The other end stops reading while it works on maxBatches, so a ping behind them gets no response.
func TestAFullTrunkIsNotTakenForOneThatHangs(t *testing.T) {
	for calls, hangs := range map[int]bool{largeCalls.maxBatches - 1: true, largeCalls.maxBatches: false} {
		synctest.Test(t, func(t *testing.T) {
			near, far := net.Pipe()
			go func() { _, _ = io.Copy(io.Discard, far) }()
			var hung atomic.Bool
			k := newTrunk(near, largeCalls, time.Hour, nil, func(context.Context) error { return nil }, func() { hung.Store(true) })
			defer k.end(net.ErrClosed)
			go k.write()
			for range calls {
				k.send(1, entryAt(2, 10), nil, func(trunkAnswer, error) {})
			}
			<-time.After(time.Minute)
			if hung.Load() != hangs {
				t.Errorf("with %d calls before the ping, the trunk counts as hung: %t", calls, hung.Load())
			}
		})
	}
}
