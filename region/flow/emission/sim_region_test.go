package emission

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/base/backlog"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// simRegion is a region of one node: a real shard and real runners, which take one step at a time. It is their Others and their sink.
type simRegion struct {
	*machine
	w       *simWorld
	name    crdt.RegionID
	other   *simRegion
	fs      *vfs.MemFS
	lineage catalog.Lineage // as its copy of the catalog has it

	e         *Emission
	runners   map[crdt.GenerationID]*runner
	sinkDiffs []func()                         // that have begun, and have not read yet
	readUpTo  int                              // how many commits the running one sees; 0 for all
	opened    map[crdt.GenerationID]uint64     // under which epoch
	flying    map[crdt.GenerationID]*simOutlet // transactions that may still be committed
}

// open starts the node on what its store holds.
func (r *simRegion) open() {
	t := r.w.t
	fatal := func(err error) { t.Errorf("fatal: %v", err) }
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: r.fs, MaxAge: time.Hour, Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	r.machine = &machine{t: t}
	r.Machine, err = shard.Open(shard.Options{Store: store, Fatal: fatal,
		Config: shard.Config{Self: r.name, Regions: []crdt.RegionID{"a", "b"}, Shards: 1, Owner: r.name == "a"}})
	if err != nil {
		t.Fatal(err)
	}
	r.lead()
}

func (r *simRegion) close() {
	if err := r.Machine.Close(); err != nil {
		r.w.t.Error(err)
	}
}

// restart loads the shard from its store.
func (r *simRegion) restart() {
	was := r.outboxes()
	r.close()
	if r.open(); r.outboxes() != was {
		r.w.t.Fatalf("%s has loaded\n%s\nand had\n%s", r.name, r.outboxes(), was)
	}
}

func (r *simRegion) outboxes() (text string) {
	for _, g := range r.State().Generations() {
		o := g.For(r.w.outlet).Outbox
		text += fmt.Sprintf("%s: %x %+v %v %v %v %+v\n", g.Name, o.Append(nil), o.Corrections, o.Share, o.Void, o.Rescan, o.Repairs)
	}
	return text
}

// lead begins with runners that know nothing, as a new leader does. What the last one had in flight may still be committed.
func (r *simRegion) lead() {
	r.e, r.runners = New(Config{Replica: r.machine, Sinks: r, Others: r}), map[crdt.GenerationID]*runner{}
	r.e.pageWithin, r.e.firstChunk, r.e.partialSlots = 0, 3, 4
	r.e.now = func() time.Time { return r.w.now }
	r.e.beside = r.later
	r.sinkDiffs = nil
	for _, v := range r.w.versions {
		n := outletID{v.id, r.w.outlet}
		r.runners[v.id] = r.e.newRunner(n, "counts")
		r.e.runners.Adopt(n, r.runners[v.id])
	}
}

// try proposes a command that may change nothing.
func (r *simRegion) try(c shard.Command) {
	if res, err := r.Propose(context.Background(), c); err != nil || !res.Code.Accepted() {
		r.w.t.Fatalf("%T: %v %+v", c, err, res)
	}
}

// tell passes the region's copy of the catalog on to the shard.
func (r *simRegion) tell() {
	r.try(&catalog.TellLineages{At: r.lineage.At, Lineages: []catalog.Lineage{r.lineage}})
}

func (r *simRegion) told() bool {
	return shard.LastTell[*catalog.TellLineages](r.State()).At == r.lineage.At
}

// read returns how many records of a region's log a generation has here.
func (r *simRegion) read(v *simVersion, origin crdt.RegionID) int {
	p, _ := r.State().Generation(v.id).Point(source(origin))
	return int(p.Offset)
}

// take has a generation take the next record of the region's own log, or one that the other region has taken.
func (r *simRegion) take(v *simVersion, from *simRegion) bool {
	log, n := v.logs[from.name], r.read(v, from.name)
	if n == len(log) || from != r && (r.w.cut || n == from.read(v, from.name)) {
		return false
	}
	r.must(log[n])
	return true
}

// send lets a generation's runner take its next step, and reports whether it had one. Whatever would wait returns at once.
func (r *simRegion) send(v *simVersion) bool {
	ctx, cancel := context.WithCancel(context.Background())
	cancel()
	x, st := r.runners[v.id], r.State()
	g := x.in(st)
	r.w.now = r.w.now.Add(100 * time.Millisecond)
	var err error
	switch flying := r.flying[v.id]; {
	case flying != nil && flying.runner == x:
		r.land(v)
	case !st.Emits(g) && g.Outbox.Open == nil:
		x.outlet.Close()
		x.dropPass()
		return false
	case !st.Emits(g):
		err = x.finish(ctx, g)
	case g.Outbox.From != "":
		if r.w.rng.IntN(2) == 0 { // a step can't wait for that
			r.w.level(r, v)
		}
		err = x.step(ctx, st, g, action{verb: inherit})
		if (r.w.day == takeovers && r.w.cut) || errors.Is(err, shard.ErrNoHandover) {
			r.Propose(ctx, x.command(&outbox.Inherit{Generation: v.id, Epoch: st.Epoch(), Step: outbox.InheritNothing, Shown: crdt.MinTime}))
		}
		return true
	default:
		x.hurry()
		x.rest = backlog.Rest{}
		s := x.observe(st, g)
		a := s.decide()
		if a.verb == wait {
			plan, _ := next(g)
			lost := s.open && r.w.cursor(r.name, v.id) != x.outlet.Sink().(*simOutlet).cursor
			return plan != nil || s.hasChores() || g.Outbox.PassDue() || g.Outbox.Away || lost
		}
		err = x.step(ctx, st, g, a)
	}
	if err != nil && !errors.Is(err, emit.ErrLost) && !errors.Is(err, errReplaying) && reasonOf(err) != "newer_epoch" {
		r.w.t.Fatalf("%s, %s: %v", r.name, g.Name, err)
	}
	return true
}

// land commits the transaction of a generation that is in flight.
func (r *simRegion) land(v *simVersion) {
	if o := r.flying[v.id]; o != nil {
		r.w.commits = append(r.w.commits, simCommit{r.name, v.id, o.cursor, o.rows})
		delete(r.flying, v.id)
	}
}

// Shown implements Others.
func (r *simRegion) Shown(g *shard.Generation) int64 {
	if r.w.cut {
		return crdt.MinTime
	}
	return r.other.State().Generation(g.ID).ShownByOwners()
}

// Yielded implements Others.
func (r *simRegion) Yielded(id crdt.GenerationID, epoch uint64) (crdt.Frontier, bool) {
	st := r.other.State()
	return st.Generation(id).Points(), !r.w.cut && st.Yielded(st.Generation(id)) >= epoch
}

// Handover implements Others. The shard may be told of a switch while it waits for the answer.
func (r *simRegion) Handover(_ context.Context, _ crdt.RegionID, id crdt.GenerationID, outlet string, epoch uint64,
	at crdt.Frontier) (*shard.Handover, error) {
	if r.w.rng.IntN(16) == 0 {
		r.tell()
	}
	if r.w.cut {
		return nil, shard.ErrHandoverLater
	}
	snap, err := r.other.Snapshot()
	if err != nil {
		return nil, err
	}
	defer snap.Close()
	return snap.Handover(id, outlet, epoch, at)
}
