package shard

import (
	"encoding/binary"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"
	"go.uber.org/goleak"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// jobFile returns a job that counts records by one text key; options are lines of YAML.
func jobFile(window string, options ...string) []byte {
	return []byte("name: count\n" +
		"sources:\n" +
		"  - topic: events\n" +
		"    format: json\n" +
		"    time: {field: ts, unit: ms}\n" +
		"    key: {k: k}\n" +
		"    aggregates:\n" +
		"      n: count()\n" +
		"window: " + window + "\n" + strings.Join(options, "\n") + "\n")
}

const withSink = "emit: {from: owner, sinks: [{kafka: {topic: out}}]}"

// cellOf returns the encoded cell of records of the given event times.
func cellOf(tb testing.TB, j *plan.Stage, times ...int64) []byte {
	tb.Helper()
	c := crdt.NewCell(j.Schema())
	for _, t := range times {
		c.Touch(t)
		for i, a := range j.Aggregation().Aggregates {
			v := crdt.Null()
			if a.Op == crdt.OpDistinct && j.Schema().Spans {
				v = crdt.Int(t % 97) // a long session repeats its values
			}
			c.Add(i, v, crdt.Order{Time: t})
		}
	}
	return c.AppendTo(nil)
}

// pointOf returns the point of a source over records 0..offset-1 of one history of its log, every one counted. History "z" is that of "" with
// other answers of the input's function.
func pointOf(s crdt.Source, history string, offset, watermark int64) crdt.Point {
	p := crdt.FirstPoint(s, 0)
	var h crdt.Hasher
	for i := range offset {
		record := h.Record(i, i, nil, []byte(strings.TrimSuffix(history, "z")), nil)
		if history == "z" {
			p.Answered(record)
		}
		p = p.After(i, record, watermark, crdt.Counted)
	}
	return p
}

func keyOf(k string) []byte { return crdt.Text(k).AppendKey(nil) }

func keyName(key []byte) string {
	v, _, err := crdt.CutKey(key)
	if err != nil {
		return fmt.Sprintf("%x", key)
	}
	return v.Text()
}

func sourceOf(region string, partition int32) crdt.Source {
	return crdt.Source{Region: crdt.RegionID(region), Topic: "events", Partition: partition}
}

func openStore(tb testing.TB, fs vfs.FS) *keyspace.Store {
	tb.Helper()
	s, err := keyspace.Open(keyspace.Options{Dir: "store", FS: fs, TableBytes: 8 << 10, MaxAge: time.Hour,
		Fatal: func(err error) { tb.Errorf("store: %v", err) }})
	if err != nil {
		tb.Fatalf("open store: %v", err)
	}
	return s
}

func openMachine(tb testing.TB, cfg Config, fs vfs.FS) *Machine {
	tb.Helper()
	m, err := Open(Options{Config: cfg, Store: openStore(tb, fs), Fatal: func(err error) { tb.Errorf("machine: %v", err) }})
	if err != nil {
		tb.Fatalf("open machine: %v", err)
	}
	return m
}

func closeMachine(tb testing.TB, m *Machine) {
	tb.Helper()
	if err := m.Close(); err != nil {
		tb.Errorf("close: %v", err)
	}
}

// twoRegions is shard 0 of 1 in region a of a and b, owned by a.
func twoRegions() Config {
	return Config{Self: "a", Regions: []crdt.RegionID{"a", "b"}, Shards: 1, Owner: true}
}

func timeText(t int64) string {
	switch t {
	case crdt.MinTime:
		return "-inf"
	case crdt.MaxTime:
		return "+inf"
	}
	return fmt.Sprint(t)
}

// historyOf names the history that a point lies on, by trying those in use.
func historyOf(s crdt.Source, p crdt.Point) string {
	for _, h := range []string{"", "x", "y"} {
		if pointOf(s, h, p.Offset, p.Watermark).Chain == p.Chain {
			return h
		}
	}
	return "?"
}

// dump prints a snapshot: everything but the job's file and the history of marks.
func dump(tb testing.TB, s *Snapshot) string {
	tb.Helper()
	var b strings.Builder
	if len(s.Unreachable) > 0 {
		fmt.Fprintf(&b, "unreachable %v\n", s.Unreachable)
	}
	for _, g := range s.Generations() {
		fmt.Fprintf(&b, "g%d horizon %s watermark %s", binary.BigEndian.Uint64(g.ID[8:]), timeText(g.Horizon), timeText(g.Watermark))
		if g.Partial != g.Watermark {
			fmt.Fprintf(&b, " partial %s without %v", timeText(g.Partial), g.Excluded)
		}
		if g.Expired > 0 {
			fmt.Fprintf(&b, " expired %d", g.Expired)
		}
		b.WriteByte('\n')
		for _, region := range g.Origins() {
			dumpOrigin(tb, &b, s, g, region)
		}
		for k := 1; k < g.Stages(); k++ {
			dumpStage(tb, &b, s, g.Stage(k))
		}
		for _, o := range g.outboxes {
			if name := outbox.EncodedName(o.Outlet); name != "" {
				fmt.Fprintf(&b, "  sink %s\n", name)
			}
			view := OutletView{g.First(), o} // For would hide an unused outbox
			dumpOutbox(tb, &b, s, &view)
		}
	}
	return b.String()
}

func dumpOrigin(tb testing.TB, b *strings.Builder, s *Snapshot, g *Generation, region crdt.RegionID) {
	tb.Helper()
	fmt.Fprintf(b, "  %s copy %d", region, g.Copy(region))
	if !g.Declared(region) {
		b.WriteString(" undeclared")
	}
	if c, n, ok := g.Staged(region); ok {
		fmt.Fprintf(b, " staged %d chunks %d", c, n)
	}
	b.WriteByte('\n')
	for _, st := range g.SourceStates(region) {
		partition := fmt.Sprint(st.Source.Partition)
		if st.Source.Incarnation > 0 {
			partition += fmt.Sprintf(".%d", st.Source.Incarnation)
		}
		fmt.Fprintf(b, "    %s: %d%s@%s", partition, st.Point.Offset, historyOf(st.Source, st.Point), timeText(st.Point.Watermark))
		if st.Idle {
			b.WriteString(" idle")
		}
		if st.Expired > 0 {
			fmt.Fprintf(b, " expired %d", st.Expired)
		}
		b.WriteByte('\n')
	}
	err := s.Slots(g, region, crdt.MinTime, crdt.MaxTime, func(slot crdt.Slot, cell []byte) bool {
		fmt.Fprintf(b, "    slot %s/%s", timeText(slot.Time), keyName(slot.Key))
		if slot.Class > 0 {
			fmt.Fprintf(b, "/%d", slot.Class)
		}
		fmt.Fprintf(b, " = %d\n", records(cell))
		return true
	})
	if err != nil {
		tb.Fatal(err)
	}
}

func dumpStage(tb testing.TB, b *strings.Builder, s *Snapshot, g *StageView) {
	tb.Helper()
	fmt.Fprintf(b, "  stage %d fed %t %+v\n", g.Spec.Number, g.Fed(), g.edges[g.Spec.Number-1].parts)
	if err := s.Cells(g, crdt.MinTime, crdt.MaxTime, func(slot crdt.Slot, cell []byte) (bool, error) {
		fmt.Fprintf(b, "    slot %s/%x/%d = %x\n", timeText(slot.Time), slot.Key, slot.Class, cell)
		return true, nil
	}); err != nil {
		tb.Fatal(err)
	}
}

func dumpOutbox(tb testing.TB, b *strings.Builder, s *Snapshot, g *OutletView) {
	tb.Helper()
	o := g.Outbox
	if o.Feeds > 0 {
		fmt.Fprintf(b, "  feeder %+v\n", o.Feeder)
	}
	if o.Last == 0 && o.Full == crdt.MinTime && o.From == "" && o.Until == 0 && o.Shown == crdt.MinTime {
		return
	}
	fmt.Fprintf(b, "  outbox full %s partial %s sent %s plan %d", timeText(o.Full), timeText(o.Partial), timeText(o.Sent()), o.Last)
	if o.Open != nil {
		fmt.Fprintf(b, " open to %s", timeText(o.Open.To))
	}
	if o.Shown > o.Partial {
		fmt.Fprintf(b, " shown %s", timeText(o.Shown))
	}
	if o.Theirs != crdt.MinTime {
		fmt.Fprintf(b, " theirs %s", timeText(o.Theirs))
	}
	if o.From != "" {
		fmt.Fprintf(b, " waits for %s since %d", o.From, o.Since)
	}
	if o.Until > 0 {
		fmt.Fprintf(b, " until epoch %v", o.Until)
	}
	b.WriteByte('\n')
	marks, err := s.DirtyRows(g, outbox.MaxDirty)
	if err != nil {
		tb.Fatal(err)
	}
	if len(marks) != o.Dirty() || o.Dirty() > 0 && marks[0].End != o.Oldest {
		tb.Errorf("stored marks %v, in memory %d from %d", marks, o.Pending, o.Oldest)
	}
	for _, m := range marks {
		fmt.Fprintf(b, "    dirty %s/%s at %d\n", timeText(m.End), keyName(m.Key), m.Index)
	}
	if o.Pending == o.Dirty() {
		return
	}
	err = s.ChangeMarks(g, outbox.GlobalEnd, func(page []rows.ChangeMark) error {
		if len(page) > o.Pending || page[0].Last < o.Oldest {
			tb.Errorf("stored marks %v, counted %d from %d", page, o.Pending, o.Oldest)
		}
		fmt.Fprintf(b, "    marks %v\n", page)
		return nil
	})
	if err != nil {
		tb.Fatal(err)
	}
}

// image is everything that a store holds, for comparing.
func image(tb testing.TB, m *Machine) string {
	tb.Helper()
	s, err := m.Snapshot()
	if err != nil {
		tb.Fatal(err)
	}
	defer s.Close()
	var b strings.Builder
	fmt.Fprintf(&b, "index %d chain %x\n", s.Index, s.Chain)
	for _, r := range [][2][]byte{{keyspace.MetaKey(nil), keyspace.MetaKey([]byte{0xff})}, {keyspace.PeerEntryKey(0), keyspace.PeerEntryKey(1<<64 - 1)}} {
		if err := s.view.Scan(r[0], r[1], func(k, v []byte) bool {
			fmt.Fprintf(&b, "%q=%x\n", k, v)
			return true
		}); err != nil {
			tb.Fatal(err)
		}
	}
	b.WriteString(dump(tb, s))
	return b.String()
}

func sortedDeltas(list []crdt.Delta) []crdt.Delta {
	slices.SortFunc(list, func(a, b crdt.Delta) int { return crdt.CompareSlots(a.Slot, b.Slot) })
	return list
}

// newCheck returns the Check that a replica would propose.
func newCheck(m *Machine) *Check {
	st := m.State()
	return &Check{st.Index, st.Chain}
}

// stood reports whether a shard has stood at a mark of a source, as far back as marks are kept.
func stood(s *Snapshot, g *Generation, sm SourceMark) (bool, error) {
	all, err := s.Near(g, sm.Source.Region, crdt.Frontier{sm.Source: {Offset: sm.Mark.Offset}})
	near := all[sm.Source]
	return near.Before != nil && *near.Before == sm.Mark, err
}
