package shard

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/crashfs"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
)

// This test has two regions take records, late ones too, and each other's, of a job whose rows the shard's owner alone
// sends, and that hides every row of an even number of records. The shard is handed over as planned, in the middle of batches, between
// crashes and replays. Then the sinks of both together hold every version of a row once, and last what the shard holds.
//
// With takeovers a region also becomes the owner behind a cut, and the former one sends on; it may own the shard again above an epoch
// that it never took an entry of. Then versions are repeated, and the last one is still what the shard holds.
// In half of the runs the job has two more sinks, which are down from beginning to end.
func TestSinksEndWithTheShardsRowsThroughSimulatedOwnerChanges(t *testing.T) {
	long.Test(t, "it plays many random histories")
	for _, takeovers := range []bool{false, true} {
		for seed := range uint64(40) {
			t.Run(fmt.Sprintf("takeovers=%v/%d", takeovers, seed), func(t *testing.T) {
				w := newOwnerWorld(t, seed, takeovers)
				defer func() { closeMachine(t, w.regions[0].m); closeMachine(t, w.regions[1].m) }()
				for range 400 {
					w.step()
				}
				w.finish()
			})
		}
	}
}

// ownerWorld is two regions of one node and one source each.
type ownerWorld struct {
	t         *testing.T
	rng       *rand.Rand
	job       *plan.Plan
	id        crdt.GenerationID
	outlet    string // that the regions send by; any other one of the job is down
	regions   [2]*ownerRegion
	owner     int // behind a cut: the one before
	takeovers bool
	claimed   *election.Command // behind a cut: what the other region owns the shard by; else nil
	now       int64
	sent      map[simRow][]sentVersion // by both
}

// ownerRegion is a region: its log, and what the leader of its emission knows.
type ownerRegion struct {
	w     *ownerWorld
	cfg   Config
	fs    *crashfs.FS
	m     *Machine
	raft  [][]byte
	out   []*Advance // of its own source
	taken int        // of the other's

	batch        *sentBatch
	first, last  *Handover
	begun        uint64
	unanswerable bool // the former owner will never know what it has sent
}

// sentVersion is a version of a row in a sink; sentBatch is one on its way.
type sentVersion struct {
	epoch               election.Epoch
	revision            uint64
	complete, retracted bool
	sum                 string
}

type sentBatch struct {
	index   uint64
	rows    map[simRow]sentVersion
	marks   []outbox.DirtyRow
	written bool
}

func newOwnerWorld(t *testing.T, seed uint64, takeovers bool) *ownerWorld {
	having := `having: "n % 2 == 1"`
	if takeovers { // rows that a region has sent on are taken back by its successor's leader, which has no part here
		having = ""
	}
	sinks, outlet := withSink, sinks.KafkaKind
	if seed%4 >= 2 {
		sinks = "emit: {from: owner, sinks: [{kafka: {topic: out}}, {postgres: {dsn: 'env:D', table: t}}, {postgres: {dsn: 'env:D', table: u}}]}"
	}
	if seed%4 == 2 {
		outlet = "postgres env:D/u"
	}
	file := jobFile("{tumbling: 10ms}", having, "allowed_lateness: 80ms", sinks)
	w := &ownerWorld{t: t, rng: rand.New(rand.NewPCG(seed, 3)), job: mustJob(t, file), id: catalog.GenerationOf(1, 1), takeovers: takeovers,
		outlet: outlet, sent: map[simRow][]sentVersion{}}
	for i, name := range []crdt.RegionID{"a", "b"} {
		r := &ownerRegion{w: w, fs: crashfs.New(), cfg: Config{Self: name, Regions: []crdt.RegionID{"a", "b"}, Shards: 1, Owner: i == 0}}
		r.m = openMachine(t, r.cfg, r.fs)
		r.must(&AddGeneration{ID: w.id, Name: "count", File: file, Meaning: w.job.Meaning()})
		for _, origin := range r.cfg.Regions {
			s := sourceOf(string(origin), 0)
			r.must(&AddSources{w.id, origin, []crdt.SourcePoint{{Source: s, Point: crdt.FirstPoint(s, 0)}}})
		}
		w.regions[i] = r
	}
	return w
}

func (r *ownerRegion) must(c Command) Result {
	r.w.t.Helper()
	if inner, ok := c.(outbox.Command); ok {
		switch c.(type) {
		case *outbox.Batch, *outbox.Done, *outbox.Inherit, *outbox.Unsent:
			c = outbox.To(r.w.outlet, inner)
		}
	}
	r.raft = append(r.raft, Encode(c))
	res := r.m.Apply(uint64(len(r.raft)), r.raft[len(r.raft)-1]).(Result)
	if res.Code != Applied {
		r.w.t.Fatalf("%s: %T is %v: %s", r.cfg.Self, c, res.Code, res.Reason)
	}
	return res
}

func (r *ownerRegion) generation() *OutletView { return r.m.State().Generation(r.w.id).For(r.w.outlet) }

func (w *ownerWorld) step() {
	x := w.rng.IntN(2)
	r := w.regions[x]
	switch n := w.rng.IntN(100); {
	case n < 30:
		r.produce()
	case n < 60 && w.claimed == nil:
		r.pull(w.regions[1-x], w.rng.IntN(3)+1)
	case n < 95:
		r.emit(w.regions[1-x])
	case n < 97:
		r.crash()
	case w.claimed != nil:
		w.heal()
	case w.regions[w.owner].generation().Outbox.From != "": // the flip waits
	case w.takeovers && w.rng.IntN(2) == 0:
		w.claimed = w.regions[1-w.owner].claim(0)
	default:
		w.flip()
	}
}

func (r *ownerRegion) produce() {
	w, s := r.w, sourceOf(string(r.cfg.Self), 0)
	w.now += w.rng.Int64N(4)
	at := max(0, w.now-w.rng.Int64N(60))
	st, _ := r.generation().SourceState(s)
	c := &Advance{crdt.Advance{Generation: w.id, Origin: r.cfg.Self,
		Ranges: []crdt.Range{{Source: s, From: st.Point.Mark(), To: st.Point.After(st.Point.Offset, crdt.Hash{1}, w.now, crdt.Counted)}},
		Deltas: []crdt.Delta{{Slot: crdt.Slot{Time: at - at%10 + 10, Key: keyOf(string(rune('u' + w.rng.IntN(3))))}, Cell: cellOf(w.t, w.job.Last(), at)}}}}
	r.out = append(r.out, c)
	r.must(c)
}

// pull takes the next n Advances of the other region, as far as there are any.
func (r *ownerRegion) pull(from *ownerRegion, n int) {
	for ; n > 0 && r.taken < len(from.out); n-- {
		r.must(from.out[r.taken])
		r.taken++
	}
}

// crash loses what was not synced, and what the leader knew but for what its sink has.
func (r *ownerRegion) crash() {
	was, clone := image(r.w.t, r.m), crashed(r.fs, r.w.rng)
	closeMachine(r.w.t, r.m)
	r.fs, r.m = clone, openMachine(r.w.t, r.cfg, clone)
	for i := r.m.AppliedIndex(); i < uint64(len(r.raft)); i++ {
		r.m.Apply(i+1, r.raft[i])
	}
	if image(r.w.t, r.m) != was {
		r.w.t.Fatalf("%s: a replay differs from the first run", r.cfg.Self)
	}
	r.first, r.last = nil, nil
	if r.batch != nil && !r.batch.written {
		r.batch = nil
	}
}

// flip hands the shard over as planned: the old owner promises the new one's epoch, and sends no more.
func (w *ownerWorld) flip() {
	from, to := w.regions[w.owner], w.regions[1-w.owner]
	rec := to.m.State().Ownership().Record
	from.own(election.Command{Kind: election.Promise, Epoch: rec.Promised.Next(rec.Self)})
	from.own(*to.claim(0))
	w.owner = 1 - w.owner
}

// heal ends a cut behind which the other region has owned the shard: the former owner hears of it, or owns the shard again first.
func (w *ownerWorld) heal() {
	from, to, claimed := w.regions[w.owner], w.regions[1-w.owner], *w.claimed
	w.claimed = nil
	if w.rng.IntN(2) == 0 {
		from.own(claimed)
		w.owner = 1 - w.owner
		return
	}
	to.own(*from.claim(claimed.Write.Epoch))
}

// claim makes the region the owner by an epoch above one, and returns the first entry of it.
func (r *ownerRegion) claim(above election.Epoch) *election.Command {
	rec := r.m.State().Ownership().Record
	e, last := max(above, rec.Promised).Next(rec.Self), rec.LastID()
	first := election.EntryID{Epoch: e, Position: last.Position + 1}
	begins := election.Command{Kind: election.Append, Write: election.Write{Epoch: e, Prev: last, Last: first.Position,
		Control: []election.Control{{EntryID: first, Config: rec.Config()}}}}
	r.own(election.Command{Kind: election.Promise, Epoch: e})
	r.own(begins)
	r.first, r.last, r.begun = nil, nil, 0
	return &begins
}

func (r *ownerRegion) own(c election.Command) {
	r.must(&ownedlog.Change{Revision: r.m.State().Ownership().Revision, Command: c})
}

// emit does the next thing that the region's emission would. It reports whether there was one.
func (r *ownerRegion) emit(other *ownerRegion) bool {
	st, g := r.m.State(), r.generation()
	o := g.Outbox
	switch {
	case !st.Emits(g) && o.Open == nil:
		return false
	case !st.Emits(g) && (r.batch == nil || !r.batch.written):
		r.must(&outbox.Unsent{Generation: r.w.id, N: o.Last})
		r.batch = nil
	case o.From != "":
		return r.inherit(other)
	case o.Open == nil && o.PendingRepair.Lacks():
		r.sendAllAgain()
	case o.Open == nil:
		if to := g.Watermark / 10 * 10; g.Watermark > crdt.MinTime && (to > o.Full || o.Pending > 0) {
			r.must(&outbox.Batch{Generation: r.w.id, N: o.Last + 1, To: max(to, o.Full)})
			r.batch = nil // of a plan that was voided
			return true
		}
		return false
	case r.batch == nil:
		r.batch = r.gather()
	case !r.batch.written:
		for id, v := range r.batch.rows {
			r.w.sent[id] = append(r.w.sent[id], v)
		}
		r.batch.written = true
	default:
		r.must(&outbox.Done{Generation: r.w.id, N: o.Last, Index: r.batch.index, Dirty: r.batch.marks})
		r.batch = nil
	}
	return true
}

// sendAllAgain is the repair of a new owner without a handover, which can't read the sink.
func (r *ownerRegion) sendAllAgain() {
	repair := func(c outbox.Repair) {
		c.Generation, c.Epoch = r.w.id, r.m.State().Epoch()
		r.must(outbox.To(r.w.outlet, &c))
	}
	repair(outbox.Repair{Step: outbox.RepairAsk, Causes: outbox.NewOwner, UpTo: crdt.MinTime, Shown: crdt.MinTime})
	o := r.generation().Outbox
	repair(outbox.Repair{Step: outbox.RepairReplace, Asked: o.PendingRepair.Asked, Unreadable: true})
	repair(outbox.Repair{Step: outbox.RepairEnd, Asked: o.PendingRepair.Asked, Full: o.Full, Partial: o.Partial, UpTo: crdt.MinTime, Unreadable: true})
	r.batch = nil
}

// gather makes the rows of the open plan and of all marks from one view.
func (r *ownerRegion) gather() *sentBatch {
	s, err := r.m.Snapshot()
	if err != nil {
		r.w.t.Fatal(err)
	}
	defer s.Close()
	g := s.Generation(r.w.id).For(r.w.outlet)
	o, b := g.Outbox, &sentBatch{index: s.Index, rows: map[simRow]sentVersion{}}
	b.marks, err = s.DirtyRows(g, outbox.MaxDirty)
	if err != nil {
		r.w.t.Fatal(err)
	}
	err = s.Rows(g.StageView, rows.Span{From: crdt.MinTime, To: o.Open.To, Hidden: true}, func(row *rows.Row) error {
		marked := slices.ContainsFunc(b.marks, func(m outbox.DirtyRow) bool { return m.End == row.End && string(m.Key) == string(row.Key) })
		if row.End <= o.Full && !marked || row.End > o.Full && row.Hidden && row.End > o.Shown {
			return nil
		}
		b.rows[simRow{row.Start, row.End, string(row.Key)}] = versionOf(row, s.Epoch())
		return nil
	})
	if err != nil {
		r.w.t.Fatal(err)
	}
	return b
}

func versionOf(row *rows.Row, e election.Epoch) sentVersion {
	if row.Hidden {
		return sentVersion{epoch: e, revision: row.Revision, retracted: true}
	}
	return sentVersion{e, row.Revision, row.Complete, false, string(row.Values[0].AppendJSON(nil))}
}

// inherit takes the handover of the former owner over, one step at a time.
func (r *ownerRegion) inherit(from *ownerRegion) bool {
	st := r.m.State()
	ask := func(at crdt.Frontier) *Handover {
		s, err := from.m.Snapshot()
		if err != nil {
			r.w.t.Fatal(err)
		}
		defer s.Close()
		a, err := s.Handover(r.w.id, r.w.outlet, uint64(st.Epoch()), at)
		r.unanswerable = r.w.takeovers && errors.Is(err, ErrNoHandover)
		if err != nil {
			return nil
		}
		return a
	}
	c := &outbox.Inherit{Generation: r.w.id, Epoch: st.Epoch()}
	switch {
	case r.w.claimed != nil || r.unanswerable:
		r.unanswerable = false
		c.Step, c.Shown = outbox.InheritNothing, crdt.MinTime
		r.must(c)
		r.first, r.last, r.begun = nil, nil, 0
	case r.first == nil:
		r.first = ask(nil)
		return r.first != nil || r.unanswerable
	case r.last == nil && r.begun <= r.generation().Outbox.Since && r.begun > 0:
		r.last = ask(r.generation().Points())
		return r.last != nil || r.unanswerable
	case r.last == nil && r.generation().Reached(r.first.Points):
		c.Step, c.Full, c.Partial, c.Shown, c.At = outbox.InheritCursors, r.first.Full, r.first.Partial, r.first.Shown, sortedPoints(r.first.Points)
		r.begun = r.must(c).Index
	case r.last != nil && r.generation().Reached(r.last.Points):
		c.Step, c.Since, c.Dirty, c.At = outbox.InheritEnd, r.begun, r.last.Dirty, sortedPoints(r.last.Points)
		r.must(c)
		r.first, r.last, r.begun, r.batch = nil, nil, 0, nil
	default:
		return false
	}
	return true
}

// finish brings both regions level, has everything sent, and looks at the sinks.
func (w *ownerWorld) finish() {
	if w.claimed != nil {
		w.heal()
	}
	for x, r := range w.regions {
		for r.taken < len(w.regions[1-x].out) {
			r.pull(w.regions[1-x], 1)
		}
	}
	for w.regions[0].emit(w.regions[1]) || w.regions[1].emit(w.regions[0]) {
	}
	r := w.regions[w.owner]
	if o := r.generation().Outbox; o.From != "" || o.Open != nil || o.Pending > 0 {
		w.t.Fatalf("something is left to send: %+v; the other region has %+v", o, w.regions[1-w.owner].generation().Outbox)
	}
	s, err := r.m.Snapshot()
	if err != nil {
		w.t.Fatal(err)
	}
	defer s.Close()
	g := s.Generation(w.id).For(w.outlet)
	err = s.Rows(g.StageView, rows.Span{From: crdt.MinTime, To: g.Outbox.Full, Hidden: true}, func(row *rows.Row) error {
		id, last := simRow{row.Start, row.End, string(row.Key)}, sentVersion{retracted: true}
		seen := map[sentVersion]bool{}
		for _, v := range w.sent[id] {
			if v.epoch > last.epoch || v.epoch == last.epoch && v.revision > last.revision {
				last = v
			}
			v.epoch = 0
			if seen[v] && !w.takeovers {
				w.t.Errorf("%v is there twice: %+v", id, w.sent[id])
			}
			seen[v] = true
		}
		want := versionOf(row, last.epoch)
		if last.epoch == 0 {
			want.revision = 0 // it was never shown
		}
		if last != want {
			w.t.Errorf("the last of %v is %+v, want %+v", id, last, want)
		}
		return nil
	})
	if err != nil || g.Outbox.Full < 100 {
		w.t.Errorf("sent up to %d: %v", g.Outbox.Full, err)
	}
}
