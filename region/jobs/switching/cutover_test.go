package switching

import (
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func readUpTo(offset int64) catalog.Offsets {
	return catalog.Offsets{{Log: crdt.Source{Region: "a", Topic: "in"}, Offset: offset}}
}

// projections is replayed for a stateless job. The replay has read further, and lacks all history.
func projections(t *testing.T, sink string) View {
	j, err := job.LoadJob("j.yaml", fmt.Appendf(nil, `{name: j, sources: [{topic: in, format: json, time: ts}], select: {v: v}, retention: 100s,
		emit: {from: every-region, sinks: [{kafka: {topic: out%s}}]}}`, sink))
	if err != nil {
		t.Fatal(err)
	}
	v := replayed(t, tens, tens, 20*second)
	for i := range v.Generations {
		g := &v.Generations[i]
		g.Job, g.Newest, g.Read = j, 30*second, readUpTo(int64(7+i))
	}
	v.Generations[1].WholeFrom = 25 * second
	return v
}

func (v View) byOffset(t *testing.T, to crdt.GenerationID, after int64) Decision {
	t.Helper()
	d, err := v.Decide(catalog.Hold{To: to, After: after, ByOffset: true}, now)
	if err != nil {
		t.Fatal(err)
	}
	return d
}

func TestAnUndoCorrectsTheRowsSinceTheCutoverUnlessTheyWereAppended(t *testing.T) {
	for sink, want := range map[string]catalog.Offsets{", form: rows": nil, ", form: append": readUpTo(8)} {
		v := projections(t, sink)
		d := v.byOffset(t, v2, catalog.NextWindow)
		if d.Correction || d.Lineage.Serving().ID != v2 || !slices.Equal(d.Lineage.Assignment().Limit(v1), readUpTo(7)) {
			t.Fatalf("the switch: %+v", d)
		}
		undo := d.Lineage.Undo
		d = v.under(d.Lineage).byOffset(t, undo.Generation, undo.After)
		if d.Correction != (want == nil) || d.Lineage.Serving().ID != v1 || !slices.Equal(d.Lineage.Assignment().Limit(v2), want) {
			t.Errorf("the undo of the sink %q: %+v", sink, d)
		}
		if d.Lineage.Undo != undo || v.under(d.Lineage).byOffset(t, undo.Generation, undo.After).Changed {
			t.Error("a second undo changes the job")
		}
	}
}

func TestACutoverTellsOfRowsThatAnotherTopicWouldOverwrite(t *testing.T) {
	const union = "sources: [{topic: %s, format: json, time: ts}, {topic: %s, format: json, time: ts}], select: {v: v}"
	for _, c := range []struct {
		first, second string
		collides      bool
	}{{"in", "new", false}, {"new", "in", true}} {
		v := projections(t, ", form: rows")
		v.Generations[0].Job = parseFile(t, "sources: [{topic: in, format: json, time: ts}], select: {v: v}")
		v.Generations[1].Job = parseFile(t, fmt.Sprintf(union, c.first, c.second))
		if d := v.byOffset(t, v2, catalog.NextWindow); (d.Collision != "") != c.collides {
			t.Errorf("%+v: %q", c, d.Collision)
		}
	}
}

func TestACorrectionAlsoTakesTheLaterRecordsOfEarlierWindows(t *testing.T) {
	a := projections(t, ", form: rows").byOffset(t, v2, Earliest).Lineage.Assignment()
	if len(a.Cutovers) != 1 || a.Timeline.Serves(v1) || a.Cutovers[0].Before.Last() != (catalog.Segment{After: 25 * second, Generation: v2}) {
		t.Errorf("%+v", a)
	}
}

func TestAReplacedGenerationReadsOnToItsCutover(t *testing.T) {
	v := projections(t, ", form: rows")
	v = v.under(v.byOffset(t, v2, catalog.NextWindow).Lineage).at(30 * second)
	v.Generations[0].Final = crdt.MinTime // a partition is quiet
	for short, want := range map[bool]string{true: "", false: "paused"} {
		v.Generations[0].Short = short
		if _, _, did := v.Retire(now); did != want || (v.Unsent(v1, v) != "") != short {
			t.Errorf("short of the cutover: %t; it is %q, and %q", short, did, v.Unsent(v1, v))
		}
	}
}
