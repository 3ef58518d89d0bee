package emission

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/flow/repair"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// A simSink says where the regions write.
type simSink string

const (
	topics          simSink = "topics"     // one in each region
	writeOnlyTopics simSink = "write-only" // which they may not read
	upserts         simSink = "upserts"    // a compacted topic in each region, which gets all rows and no sweeps
	oneTable        simSink = "table"      // of current rows, as in PostgreSQL; it may lose commits
	oneFolder       simSink = "folder"     // of all versions
)

func (s simSink) readable() bool { return s == topics || s == upserts || s.shared() }
func (s simSink) shared() bool   { return s == oneTable || s == oneFolder }

// simCommit is a transaction that a sink has.
type simCommit struct {
	region crdt.RegionID
	by     crdt.GenerationID
	cursor string
	rows   []simSent
}

// sent returns all versions in the order of their commits.
func (w *simWorld) sent() (all []simSent) {
	for _, c := range w.commits {
		all = append(all, c.rows...)
	}
	return all
}

// cursor returns a region's cursor of a generation, "" for none.
func (w *simWorld) cursor(region crdt.RegionID, id crdt.GenerationID) string {
	for _, c := range slices.Backward(w.commits) {
		if c.region == region && c.by == id {
			return c.cursor
		}
	}
	return ""
}

// loseCommits makes the table fail over to a replica that is behind.
func (w *simWorld) loseCommits(n int) {
	for _, r := range w.regions {
		for _, v := range w.versions {
			r.land(v)
		}
	}
	w.commits = w.commits[:max(len(w.commits)-n, 0)]
}

// table returns what PostgreSQL makes of the commits.
func (w *simWorld) table() map[simRow]simSent {
	rows := map[simRow]simSent{}
	for _, s := range w.sent() {
		maps.DeleteFunc(rows, func(row simRow, old simSent) bool {
			old.rank.final = s.rank.final
			switch rank := old.rank.compare(s.rank); {
			case emit.IsSweep(&s.held.Row):
				return rank < 0 && row.end > s.held.Sweep && (row.end <= s.row.end || old.held.Global())
			case row == s.row:
				return s.retracted && rank <= 0
			default:
				return w.ofSessions() && rank < 0 && row.overlaps(s.row) && (!s.retracted || (row.start >= s.row.start && row.end <= s.row.end))
			}
		})
		if !s.retracted && s.rank.compare(rows[s.row].rank) > 0 {
			rows[s.row] = s
		}
	}
	return rows
}

// compacted returns the last version of each row, whatever its rank.
func compacted(sent []simSent) map[simRow]simSent {
	last := map[simRow]simSent{}
	for _, s := range sent {
		if !emit.IsSweep(&s.held.Row) {
			last[s.row] = s
		}
	}
	return last
}

// Open implements emit.Opener.
func (r *simRegion) Open(_ context.Context, spec emit.Spec) (emit.Outlet, error) {
	o := &simOutlet{r: r, spec: spec, runner: r.runners[spec.Generation]}
	if err := o.checkEpoch(); err != nil {
		return nil, err
	}
	if o.heedsEpochs() {
		r.other.land(&simVersion{id: spec.Generation})
	}
	delete(r.flying, spec.Generation)
	r.opened[spec.Generation] = max(r.opened[spec.Generation], spec.Epoch)
	o.cursor = r.w.cursor(r.name, spec.Generation)
	return o, nil
}

// simOutlet leaves a transaction with rows in flight, until the simulation lands it or another outlet is opened.
type simOutlet struct {
	r      *simRegion
	runner *runner
	spec   emit.Spec
	rows   []simSent
	cursor string // the last one that it has read or written
}

func (o *simOutlet) heedsEpochs() bool {
	return o.r.w.sink.shared() && o.spec.Epoch > 0 && !o.spec.EveryRegion()
}

func (o *simOutlet) checkEpoch() error {
	if theirs := o.r.other.opened[o.spec.Generation]; o.heedsEpochs() && theirs > o.spec.Epoch {
		return &emit.EpochError{Epoch: theirs}
	}
	return nil
}

func (o *simOutlet) cursorsOf(r *simRegion) ([]string, error) {
	if c := r.w.cursor(r.name, o.spec.Generation); c != "" && (r == o.r || r.w.sink.shared()) {
		return []string{c}, nil
	}
	return nil, nil
}

func (o *simOutlet) Cursors(context.Context) ([]string, error)      { return o.cursorsOf(o.r) }
func (o *simOutlet) OtherCursors(context.Context) ([]string, error) { return o.cursorsOf(o.r.other) }
func (o *simOutlet) Close()                                         {}

func (o *simOutlet) Write(_ context.Context, rows []rows.Row) error {
	if err := o.checkEpoch(); err != nil {
		return err
	}
	for _, g := range o.r.State().Generations() {
		if g.Shown() > crdt.MinTime && max(o.r.opened[g.ID], o.r.other.opened[g.ID]) < o.spec.Epoch {
			return fmt.Errorf("an earlier owner may still write rows of %s", g.Name)
		}
	}
	for _, row := range rows {
		held := &emit.Held{Row: *row.Clone(), Epoch: o.spec.Epoch}
		if o.spec.Staged() {
			held.Shard = o.spec.ShardName()
		}
		if !row.Hidden {
			held.Sum = simSum(o.spec, &row)
		}
		o.rows = append(o.rows, simSent{idOfRow(&row), o.r.name, o.spec.Generation,
			rankOf(o.spec.Epoch, row.Revision, row.Complete || row.Hidden), row.Hidden, stagedText(o.spec, &row), held})
	}
	return nil
}

// simSum holds what simWorld.value does.
func simSum(spec emit.Spec, row *rows.Row) uint64 {
	return uint64(row.Values[0].Int())<<8 | uint64(spec.Generation[15]%2)
}

func (o *simOutlet) Commit(_ context.Context, cursor string) error {
	w, id := o.r.w, o.spec.Generation
	if err := o.checkEpoch(); err != nil {
		return err
	}
	if w.cursor(o.r.name, id) != o.cursor {
		return emit.ErrLost
	}
	if len(o.rows) > 0 {
		o.r.flying[id] = &simOutlet{runner: o.runner, rows: o.rows, cursor: cursor}
	} else if cursor != o.cursor {
		w.commits = append(w.commits, simCommit{o.r.name, id, cursor, nil})
	}
	o.rows, o.cursor = nil, cursor
	return nil
}

// Read implements emit.Readable.
func (r *simRegion) Read(_ context.Context, spec emit.Spec) (emit.Target, error) {
	if !r.w.sink.readable() {
		return nil, emit.ErrUnreadable
	}
	return simTarget{r, spec}, nil
}

type simTarget struct {
	r    *simRegion
	spec emit.Spec
}

func (t simTarget) History() bool { return t.r.w.sink != oneTable }
func (t simTarget) Close()        {}

// Scan may miss what was committed after the sink diff began, as a long read does.
func (t simTarget) Scan(_ context.Context, _ int64, see func(*emit.Held) error) (err error) {
	then := *t.r.w
	if t.r.readUpTo > 0 {
		then.commits = then.commits[:min(t.r.readUpTo, len(then.commits))]
	}
	held := lists.Filter(then.sent(), func(s simSent) bool { return s.region == t.r.name || then.sink.shared() })
	if !t.History() {
		held = slices.Collect(maps.Values(then.table()))
	}
	if t.r.w.sink == upserts {
		held = slices.Collect(maps.Values(compacted(held)))
	}
	for _, s := range held {
		err = errors.Join(err, see(s.held))
	}
	return err
}

func (t simTarget) Expect(_ context.Context, batch []rows.Row) ([]emit.Expected, error) {
	return lists.Map(batch, func(row rows.Row) emit.Expected { return emit.Expected{Sum: simSum(t.spec, &row), Kept: true} }), nil
}

// later keeps a sink diff until the simulation runs it.
func (r *simRegion) later(_ context.Context, run func(context.Context)) (stop func()) {
	stopped := false
	began := len(r.w.commits)
	r.sinkDiffs = append(r.sinkDiffs, func() {
		if !stopped {
			r.readUpTo = began + r.w.rng.IntN(4)
			run(context.Background())
			r.readUpTo = 0
		}
	})
	return func() { stopped = true }
}

// sinkDiff runs the oldest sink diff, and reports whether there was one.
func (r *simRegion) sinkDiff() bool {
	if len(r.sinkDiffs) == 0 {
		return false
	}
	r.sinkDiffs[0]()
	r.sinkDiffs = r.sinkDiffs[1:]
	return true
}

// request asks for a repair as an operator does. A region that does not send refuses.
func (r *simRegion) request(v *simVersion) {
	_ = r.runners[v.id].askRepair(context.Background(), r.State(), outbox.Requested)
}

// Silent implements Others. Only a takeover shows that a cut has lasted long.
func (r *simRegion) Silent(time.Duration) []crdt.RegionID {
	if r.w.cut && r.w.day == takeovers {
		return []crdt.RegionID{r.other.name}
	}
	return nil
}

// Held implements Others.
func (r *simRegion) Held(ctx context.Context, _ crdt.RegionID, q shard.SinkRead, see func([]byte) error) error {
	if r.w.cut {
		return errors.New("the link is cut")
	}
	return r.other.e.Held(ctx, q, func(e *repair.Entry) error { return see(e.Append(nil)) })
}
