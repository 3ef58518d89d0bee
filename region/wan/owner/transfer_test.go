package owner

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/failover/ownedtable"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
)

// solo is a shard's only replica in its region: it leads, and a command is logged when it is applied.
type solo struct {
	*shard.Machine
	mu      sync.Mutex
	lost    error // what submitting comes to, though the command is applied: leadership was lost in between
	stepped atomic.Int32
	// No proof of leadership succeeds, or only the slow one.
	deposed, unchecked atomic.Bool
}

func (r *solo) Propose(ctx context.Context, c shard.Command) (shard.Result, error) {
	return r.Submit(ctx, c, shard.Encode(c))(ctx)
}

func (r *solo) Submit(_ context.Context, _ shard.Command, raw []byte) func(context.Context) (shard.Result, error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if err := r.lost; err != nil {
		r.lost = nil
		r.Apply(r.AppliedIndex()+1, raw)
		return func(context.Context) (shard.Result, error) { return shard.Result{}, err }
	}
	res, ok := r.Apply(r.AppliedIndex()+1, raw).(shard.Result)
	return func(context.Context) (shard.Result, error) {
		if !ok {
			return res, errors.New("the replica has failed")
		}
		return res, nil
	}
}

func (r *solo) Linearizable(context.Context) error {
	if r.deposed.Load() {
		return group.ErrNotLeader
	}
	return nil
}

func (r *solo) CheckLeadership(uint64) func(context.Context) bool {
	return func(context.Context) bool { return !r.deposed.Load() && !r.unchecked.Load() }
}
func (r *solo) Term() uint64         { return 1 }
func (r *solo) Status() group.Status { return group.Status{Term: 1, Role: "Leader"} }
func (r *solo) Leader() group.Member { return group.Member{} }
func (r *solo) StepDown()            { r.stepped.Add(1) }

func (r *solo) lose(err error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.lost = err
}

// threeRegions are the owned logs of one shard in regions a, b and c, of which those that are not cut off hear each other.
type threeRegions struct {
	t       *testing.T
	names   []crdt.RegionID
	shards  map[crdt.RegionID]*Shard
	replica map[crdt.RegionID]*solo
	rows    map[crdt.RegionID]*rows
	clocks  map[crdt.RegionID]*handClock
	step    atomic.Int64 // by which all wall clocks are ahead
	mu      sync.Mutex
	cut     map[crdt.RegionID]bool
	held    map[crdt.RegionID][]func() // what a region has sent since it was held up
	sent    []string                   // all messages, in words
	storm   *rand.Rand                 // messages are lost, repeated and late, if set
}

func startThree(t *testing.T, set election.Settings, life time.Duration) *threeRegions {
	w := &threeRegions{t: t, names: []crdt.RegionID{"a", "b", "c"}, shards: map[crdt.RegionID]*Shard{}, replica: map[crdt.RegionID]*solo{},
		rows:   map[crdt.RegionID]*rows{},
		clocks: map[crdt.RegionID]*handClock{}, cut: map[crdt.RegionID]bool{}, held: map[crdt.RegionID][]func(){}}
	for i, name := range w.names {
		st, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Fatal: func(err error) { t.Error(err) }})
		if err != nil {
			t.Fatal(err)
		}
		m, err := shard.Open(shard.Options{Config: shard.Config{Self: name, Regions: w.names, Shards: 1, Owner: i == 0}, Store: st,
			Fatal: func(err error) { t.Error(err) }})
		if err != nil {
			t.Fatal(err)
		}
		w.replica[name], w.clocks[name] = &solo{Machine: m}, newHandClock()
		w.rows[name] = &rows{of: m}
		t.Cleanup(func() { _ = m.Close() })
	}
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	wall := func() time.Time { return time.Now().Add(time.Duration(w.step.Load())) }
	for i, name := range w.names {
		const tick = 5 * time.Millisecond
		renewer := NewRenewer(w.clocks[name], tick, func() {})
		t.Cleanup(renewer.Close)
		w.shards[name] = New(Options{Replica: w.replica[name], Incarnation: election.MemberID(i + 1), Settings: set, Tick: tick, Renewer: renewer,
			Clock: w.clocks[name], Wall: NewWallClock(wall, w.clocks[name]), SessionLife: life,
			Regions: others{w, name}, Rows: w.rows[name], Tail: 1 << 20,
		})
	}
	for _, s := range w.shards {
		running.Go(func() { s.Run(ctx) })
	}
	t.Cleanup(func() { cancel(); running.Wait() })
	return w
}

// others is what one region reaches the others by.
type others struct {
	*threeRegions
	from crdt.RegionID
}

func (o others) Send(to crdt.RegionID, _ keyspace.ShardID, m election.Message, entries [][]byte) {
	o.send(o.from, to, m, entries)
}

func (others) Join(context.Context, keyspace.ShardID, election.MemberID, []election.EntryID) (Admission, error) {
	return Admission{}, errors.New("who was left out stays out")
}

func (o others) State(ctx context.Context, _ keyspace.ShardID, from crdt.RegionID, at election.EntryID, take func(ownedtable.Digest, []byte) error) error {
	return o.shards[from].State(ctx, at, take)
}

func (w *threeRegions) send(from, to crdt.RegionID, m election.Message, entries [][]byte) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.sent = append(w.sent, fmt.Sprintf("%s->%s %v", from, to, m))
	if w.cut[from] || w.cut[to] {
		return
	}
	if w.storm != nil {
		for range []int{0, 1, 1, 1, 1, 1, 1, 2}[w.storm.IntN(8)] {
			time.AfterFunc(time.Duration(w.storm.IntN(10))*time.Millisecond, func() { w.shards[to].Offer(from, m, entries) })
		}
		return
	}
	if w.held[from] != nil {
		w.held[from] = append(w.held[from], func() { w.shards[to].Offer(from, m, entries) })
		return
	}
	w.shards[to].Offer(from, m, entries)
}

// hold has what a region sends wait until release, which lets it go in order.
func (w *threeRegions) hold(region crdt.RegionID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.held[region] = []func(){}
}

func (w *threeRegions) release(region crdt.RegionID) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, send := range w.held[region] {
		send()
	}
	delete(w.held, region)
}

func (w *threeRegions) setCut(region crdt.RegionID, cut bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.cut[region] = cut
}

// write writes at the first region that takes it, again and again.
func (w *threeRegions) write(op ownedtable.Op) ownedtable.Result {
	w.t.Helper()
	var last error
	for range 2000 {
		for _, name := range w.names {
			raw, err := w.shards[name].Write(w.t.Context(), op.Append(nil), true)
			if err == nil {
				res, err := ownedtable.DecodeResult(raw)
				if err != nil {
					w.t.Fatal(err)
				}
				return res
			}
			last = err
		}
		if !clock.Sleep(w.t.Context(), 5*time.Millisecond) {
			break
		}
	}
	w.t.Fatalf("no region takes a write: %v", last)
	return ownedtable.Result{}
}

// see returns what a region holds, and whether that is what it should be.
func (w *threeRegions) see(region crdt.RegionID, f func(s *shard.Snapshot, r *ownedtable.Reader) bool) bool {
	w.t.Helper()
	s, err := w.replica[region].Snapshot()
	if err != nil {
		w.t.Fatal(err)
	}
	defer s.Close()
	r, err := s.Owned()
	if err != nil {
		w.t.Fatal(err)
	}
	return f(s, r)
}

func (w *threeRegions) await(what string, region crdt.RegionID, f func(s *shard.Snapshot, r *ownedtable.Reader) bool) {
	w.t.Helper()
	for range 4000 {
		if w.see(region, f) {
			return
		}
		if !clock.Sleep(w.t.Context(), 5*time.Millisecond) {
			break
		}
	}
	w.t.Fatalf("region %s: %s does not happen: %+v", region, what, w.replica[region].State().Ownership().Record)
}

// quick are settings with which a member that is away is soon sent the state instead of the log.
func quick() election.Settings {
	s := election.Default()
	s.Unconfirmed, s.Span, s.Lag = 64, 65, 64
	s.Resend, s.Alone = 50*time.Millisecond, 200*time.Millisecond
	return s
}

func session(n uint64) ownedtable.Session {
	return ownedtable.Session{Born: time.Now().UnixMilli(), Nonce: n}
}

// TestAStateIsTakenOver: a region that was cut off while the owner's log forgot what it lacks is sent the state, and continues
// with the log behind it.
func TestAStateIsTakenOver(t *testing.T) {
	w := startThree(t, quick(), time.Hour)
	who := session(1)
	put := func(n int) {
		op := ownedtable.Op{Kind: ownedtable.Put, Table: ownedtable.TableID{0xff}, Key: fmt.Appendf(nil, "k%d", n%50), Value: make([]byte, 20<<10),
			ID: ownedtable.ID{Session: who, Sequence: uint64(n)}}
		if res := w.write(op); res.Code != ownedtable.Applied {
			t.Fatalf("write %d: %+v", n, res)
		}
	}
	put(1)
	w.setCut("c", true)
	for n := 2; n <= 200; n++ {
		put(n)
	}
	w.await("the log forgets what c lacks", "a", func(s *shard.Snapshot, _ *ownedtable.Reader) bool {
		return s.Ownership().Record.Base > w.replica["c"].State().Ownership().Record.Last
	})
	w.setCut("c", false)
	put(201)
	at := func(r *ownedtable.Reader) ownedtable.Digest {
		v, err := r.At(r.Held())
		if err != nil {
			t.Fatal(err)
		}
		return v.Head().Digest()
	}
	w.await("c holds what a holds", "c", func(_ *shard.Snapshot, c *ownedtable.Reader) bool {
		same := false
		w.see("a", func(_ *shard.Snapshot, a *ownedtable.Reader) bool {
			same = a.Held() == c.Held() && at(a) == at(c)
			return same
		})
		return same
	})
	w.see("c", func(s *shard.Snapshot, r *ownedtable.Reader) bool {
		res, ok, err := r.ResultOf(ownedtable.ID{Session: who, Sequence: 200})
		if err != nil || !ok || res.Code != ownedtable.Applied {
			t.Errorf("c does not know what became of write 200: %+v %v %v", res, ok, err)
		}
		return true
	})
}

// What has expired is removed in all regions, and what is left of sessions when their life is over.
func TestAnOwnerRemovesExpiredValuesAndSessionsInAllRegions(t *testing.T) {
	w := startThree(t, election.Default(), 100*time.Millisecond)
	w.write(ownedtable.Op{Kind: ownedtable.Put, Time: time.Now().UnixMilli(), Table: ownedtable.TableID{0xff}, Key: []byte("k"), TTL: 50, ID: ownedtable.ID{Session: session(1), Sequence: 1}})
	for _, name := range w.names {
		w.await("it is swept", name, func(_ *shard.Snapshot, r *ownedtable.Reader) bool {
			v, err := r.At(r.Held())
			if err != nil {
				t.Fatal(err)
			}
			h := v.Head()
			return h.Time > 0 && h.Rows == 0 && h.Sessions == 0
		})
	}
	if s := session(2); w.write(ownedtable.Op{Kind: ownedtable.Put, Key: []byte("k"), ID: ownedtable.ID{Session: ownedtable.Session{Born: s.Born - 1000}, Sequence: 1}}).
		Code != ownedtable.Expired {
		t.Error("a session that has ended is taken")
	}
}

func TestAStepOfAllClocksEndsNoSessionAndNoRow(t *testing.T) {
	w := startThree(t, election.Default(), time.Hour)
	s := session(1)
	put := func(sequence uint64, key string, ttl time.Duration) ownedtable.Result {
		return w.write(ownedtable.Op{Kind: ownedtable.Put, Time: w.shards["a"].Now().UnixMilli(), Table: ownedtable.TableID{0xff}, Key: []byte(key),
			TTL: ttl.Milliseconds(), ID: ownedtable.ID{Session: s, Sequence: sequence}})
	}
	put(1, "stays", time.Hour)
	w.step.Store(int64(72 * time.Hour))
	put(2, "goes", time.Millisecond)
	var head ownedtable.Head
	w.await("it is swept", "a", func(_ *shard.Snapshot, r *ownedtable.Reader) bool {
		v, err := r.At(r.Held())
		if err != nil {
			t.Fatal(err)
		}
		head = v.Head()
		return head.Closed > 0
	})
	w.step.Store(0)
	if res := put(3, "later", time.Hour); res.Code == ownedtable.Expired || head.Rows != 1 {
		t.Errorf("the session's next write is %v, after a sweep that left %+v", res.Code, head)
	}
}

// An entry id that is not in the log is not handed out.
func TestNoStateIsServedForAnEntryIDThatIsNotInTheLog(t *testing.T) {
	w := startThree(t, election.Default(), time.Hour)
	err := w.shards["a"].State(t.Context(), election.EntryID{Epoch: election.EpochOf(9, 2), Position: 1},
		func(ownedtable.Digest, []byte) error { return nil })
	if !errors.Is(err, ErrNoState) {
		t.Errorf("%v", err)
	}
}
