package emission

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/versions"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rowid"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// simRow names a row.
type simRow struct {
	start, end int64
	key        string
}

func idOfRow(row *rows.Row) simRow {
	var key []byte
	for _, v := range row.KeyValues {
		key = v.AppendJSON(key)
	}
	return simRow{row.Start, row.End, string(key)}
}

func (a simRow) overlaps(b simRow) bool { return a.key == b.key && a.start < b.end && b.start < a.end }

// simSent is a version of a row in a sink.
type simSent struct {
	row       simRow
	region    crdt.RegionID
	by        crdt.GenerationID
	rank      rank
	retracted bool
	text      string // of a later stage's row or sweep
	held      *emit.Held
}

func (s simSent) String() string {
	return fmt.Sprintf("\n%v from %s by v%d: %v, retracted %v %s", s.row, s.region, s.by[15], s.rank, s.retracted, s.text)
}

// simTable has the generation and the count of each row.
type simTable map[simRow]string

// value stands for a row's values. The first and the third generation agree, so that a correction may leave rows alone.
func (w *simWorld) value(by crdt.GenerationID, revision uint64) string {
	by[15] %= 2
	return fmt.Sprintf("v%d: %d", by[15], revision%outbox.RevisionStep)
}

func (w *simWorld) check() {
	if w.sink.readable() {
		defer w.wantNoDifferences()
	}
	if w.sink == oneTable {
		w.compareRows("the table", w.table())
		return
	}
	timeline := w.owner.lineage.Timeline
	streams := [][]simSent{w.sent()}
	if w.versions[0].job.Emit.EveryRegion {
		streams = lists.Map(w.regions[:], func(r *simRegion) []simSent {
			return lists.Filter(w.sent(), func(s simSent) bool { return s.region == r.name })
		})
	}
	for _, sent := range streams {
		if w.sink == upserts {
			w.compareRows("the last record", compacted(sent))
			continue
		}
		if w.sink.readable() {
			w.compareRows("the one rule", highest(sent))
		}
		if w.staged() {
			w.compareStaged(sent)
			continue
		}
		w.compare("rank", slices.SortedStableFunc(slices.Values(sent), func(a, b simSent) int { return a.rank.compare(b.rank) }))
		if w.day != takeovers {
			w.compare("order", sent)
		}
		if w.day != forward || w.versions[0].job.SendsEarly() { // early rows are of windows that a switch may still take
			continue
		}
		seen := map[simSent]bool{}
		for _, s := range sent {
			s.region, s.rank.epoch, s.held = "", 0, nil
			if seen[s] || s.rank.revision >= outbox.RevisionStep || s.rank.revision == 0 || s.by != timeline.At(s.row.end) {
				w.t.Fatalf("sent twice, or as a correction, or by the wrong generation: %v\nswitches at %v", s, w.switches)
			}
			seen[s] = true
		}
	}
}

// compare checks what a consumer has that takes versions in an order.
func (w *simWorld) compare(order string, sent []simSent) { w.compareTable(order, w.consume(sent)) }

// highest follows the one rule. Of two versions with one rank the first stands.
func highest(sent []simSent) map[simRow]simSent {
	best := map[simRow]simSent{}
	for _, s := range sent {
		if s.rank.compare(best[s.row].rank) > 0 {
			best[s.row] = s
		}
	}
	return best
}

func (w *simWorld) compareRows(what string, rows map[simRow]simSent) {
	got := simTable{}
	for row, s := range rows {
		if !s.retracted {
			got[row] = w.value(s.by, s.held.Sum>>8)
		}
		if !s.retracted && !s.held.Complete && !s.held.Global() {
			w.t.Fatalf("by %s a row stays partial: %v", what, s)
		}
	}
	w.compareTable(what, got)
}

// wantNoDifferences has every sender make a dry run.
func (w *simWorld) wantNoDifferences() {
	for _, r := range w.regions {
		for id, x := range r.runners {
			if g := x.in(r.State()); w.t.Failed() || !r.State().Emits(g) || (w.ofSessions() && len(w.switches) > 0) {
				continue
			}
			if got := x.dryRun(w.t.Context(), &order{}); got.State != Done || got.Missing+got.Different+got.Extra > 0 {
				w.t.Fatalf("a dry run of v%d in %s: %+v", id[15], r.name, got)
			}
		}
	}
}

func (w *simWorld) compareTable(order string, got simTable) {
	want := w.query()
	for _, row := range slices.Concat(slices.Collect(maps.Keys(got)), slices.Collect(maps.Keys(want))) {
		if got[row] != want[row] && !w.straddled(row) {
			w.t.Fatalf("a consumer that goes by %s has %q of %v, and a query %q; switches at %v; sent: %v", order, got[row], row, want[row],
				w.switches, lists.Filter(w.sent(), func(s simSent) bool { return s.row.overlaps(row) }))
		}
	}
}

func (w *simWorld) ofSessions() bool { return w.versions[0].job.Last().Window.Kind == keyspace.Session }

func (w *simWorld) staged() bool { return len(w.versions[0].job.Stages) > 1 }

// compareStaged checks what a consumer of a later stage's rows has, who follows sweeps.
func (w *simWorld) compareStaged(sent []simSent) {
	var all []versions.Version
	from := map[versions.Version]simSent{}
	for _, s := range sent {
		v, err := versions.Parse([]byte(s.text), "shared", s.rank.epoch)
		if err != nil {
			w.t.Fatal(err)
		}
		all, from[v] = append(all, v), s
	}
	got, want := simTable{}, w.query()
	for _, v := range versions.Current(all, false) {
		var values struct{ N uint64 }
		if err := json.Unmarshal([]byte(v.Text), &values); err != nil {
			w.t.Fatal(err)
		}
		got[from[v].row] = w.value(from[v].by, values.N)
	}
	if !maps.Equal(got, want) {
		w.t.Fatalf("a consumer has\n%v, and a query\n%v; switches at %v; sent: %v", got, want, w.switches, sent)
	}
}

// consume follows the rules of docs/reference/sinks.md.
func (w *simWorld) consume(sent []simSent) simTable {
	last := map[simRow]simSent{}
	for _, s := range sent {
		maps.DeleteFunc(last, func(row simRow, old simSent) bool {
			within := row.start >= s.row.start && row.end <= s.row.end
			old.rank.final = s.rank.final
			return w.ofSessions() && row.overlaps(s.row) && (within || !s.retracted) && old.rank.compare(s.rank) < 0
		})
		last[s.row] = s
	}
	table := simTable{}
	for row, s := range last {
		if !s.retracted {
			table[row] = w.value(s.by, s.rank.revision)
		}
	}
	return table
}

// straddled reports whether a row meets a session of any generation that lies across the time of a switch. Generations that count other
// records disagree about those.
func (w *simWorld) straddled(row simRow) bool {
	return w.ofSessions() && slices.ContainsFunc(w.sent(), func(s simSent) bool {
		return s.row.overlaps(row) && slices.ContainsFunc(w.switches, func(at int64) bool { return s.row.start < at && at < s.row.end })
	})
}

// query returns the rows that the timeline gives the job.
func (w *simWorld) query() simTable {
	snap, err := w.owner.Snapshot()
	if err != nil {
		w.t.Fatal(err)
	}
	defer snap.Close()
	table := simTable{}
	for _, g := range snap.Generations() {
		mask := rowid.NewMask(g.Result().Spec, g.Secret)
		err := snap.Rows(g.Result(), rows.Everything(), func(row *rows.Row) error {
			if w.owner.lineage.Timeline.At(row.End) == g.ID {
				public := *row
				public.KeyValues = mask.Key(row)
				table[idOfRow(&public)] = w.value(g.ID, uint64(row.Values[0].Int()))
			}
			return nil
		})
		if err != nil {
			w.t.Fatal(err)
		}
	}
	if len(table) == 0 {
		w.t.Fatal("the job has no rows")
	}
	return table
}

// rank orders the versions of one row.
type rank struct {
	epoch, revision uint64
	final           uint8 // 1 for a complete row or one that is taken back
}

func (v rank) compare(o rank) int {
	return cmp.Or(cmp.Compare(v.epoch, o.epoch), cmp.Compare(v.revision, o.revision), cmp.Compare(v.final, o.final))
}

func rankOf(epoch, revision uint64, final bool) rank {
	return rank{epoch, revision, wire.Flag(final, 1)}
}
