package switching

import (
	"cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestASwitchKeepsHistoryOrIsRefused(t *testing.T) {
	const next = catalog.NextWindow
	b := []crdt.RegionID{"b"}
	for name, c := range map[string]struct {
		body  string
		lack  Lack
		hold  catalog.Hold
		start int64
		want  string // the boundary, or a part of the refusal
	}{
		"closed windows stay":    {tens, Lack{Cause: Removed, Until: 15 * second}, catalog.Hold{After: next}, 0, "after 30000"},
		"earliest spares them":   {tens, Lack{Cause: Sealed, Until: 15 * second}, catalog.Hold{After: Earliest}, 0, "after 20000"},
		"and says so":            {tens, Lack{Cause: Removed, Until: 15 * second}, catalog.Hold{After: Earliest}, 0, "keep the rows of j-v1"},
		"a correction does not":  {tens, Lack{Cause: Sealed, Until: 15 * second}, catalog.Hold{After: 10 * second}, 0, "which was sealed"},
		"an open window":         {tens, Lack{Cause: Removed, Until: 33 * second}, catalog.Hold{After: next}, 0, "--at 1970-01-01T00:00:40Z"},
		"a table never ages":     {tens, Lack{Cause: Removed, Until: catalog.NeverWhole}, catalog.Hold{After: Earliest}, 0, "rows of a table"},
		"nor does a fold":        {fold, Lack{Cause: Removed, Until: second}, catalog.Hold{After: next}, 0, "--drop-history b"},
		"a start is no consent":  {global, Lack{Cause: Removed, Until: second}, catalog.Hold{After: next}, 20 * second, "--drop-history b"},
		"nor is without":         {global, Lack{Cause: Behind, Until: second}, catalog.Hold{After: next, Without: b}, 0, "when b is back"},
		"nor another region":     {global, Lack{Cause: Removed, Until: second}, catalog.Hold{After: next, Drop: []crdt.RegionID{"a"}}, 0, "was removed"},
		"consent is remembered":  {global, Lack{Cause: Removed, Until: second}, catalog.Hold{After: next, Drop: b}, 0, "dropped [{b j-v2}]"},
		"unless it is needless":  {tens, Lack{Cause: Removed, Until: second}, catalog.Hold{After: next, Drop: b}, 0, "dropped []"},
		"a copy is waited for":   {tens, Lack{Cause: Removed, Until: second, Coming: true}, catalog.Hold{After: Earliest}, 0, "has yet to take over"},
		"a region that is asked": {global, Lack{Cause: Behind, Until: second}, catalog.Hold{After: next}, 0, "dropped []"},
	} {
		v := replayed(t, c.body, c.body, 35*second)
		c.lack.Of, c.lack.Region = v1, "b"
		c.hold.To = v2
		v.Standing = c.hold.Without
		v.Generations[1].Lacks = []Lack{c.lack}
		v.Generations[1].Start = cmp.Or(c.start, crdt.MinTime)
		d, err := v.Decide(c.hold, now)
		got := fmt.Sprint("after ", d.Lineage.Timeline.Last().After, ", dropped ", d.Lineage.Dropped, d.Warnings)
		if err != nil {
			got = err.Error()
		}
		if !strings.Contains(got, c.want) {
			t.Errorf("%s: %s\nwant %s", name, got, c.want)
		}
	}
}

func TestAReplacedGenerationIsNeededUntilItsRowsAndRetractionsAreSent(t *testing.T) {
	v := replayed(t, tens, tens, 35*second)
	v = v.under(v.mustDecide(t, v2, 20*second).Lineage)
	v.Generations[0].Shown = 30 * second
	for sent, want := range map[[2]int64]string{{10, 30}: "not all sent", {20, 20}: "yet to retract", {20, 30}: ""} {
		v.Generations[0].Sent = sent[0] * second
		v.Generations[1].Sent = sent[1] * second
		if got := v.Unsent(v1, v); !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("sent up to %v: %q, want %q", sent, got, want)
		}
	}
}

func TestAJoinWithAnotherIntervalGetsASeamOrSaysThatItTears(t *testing.T) {
	join := func(rest string) *plan.Plan {
		return parseFile(t, `select: {v: b.v}, sources: [{as: a, topic: a, format: json, time: ts, key: [k]},
			{as: b, topic: b, format: json, time: ts, key: [k]}], `+rest)
	}
	for name, c := range map[string]struct {
		next  string
		seams int
		says  string
	}{
		"shorter":           {next: "join: {type: left, between: [0s, 4s]}", seams: 1},
		"longer":            {next: "join: {type: left, between: [-1s, 12s]}", seams: 1},
		"inner":             {next: "join: {between: [0s, 4s]}"},
		"in a window":       {next: "join: {type: left}, window: {tumbling: 5s}", says: "only one of"},
		"another condition": {next: "join: {type: left, between: [0s, 8s], on: a.v > b.v}", says: "on or where has changed"},
	} {
		v := replayed(t, tens, tens, 35*second)
		v.Generations[0].Job = join("join: {type: left, between: [0s, 8s]}")
		v.Generations[1].Job = join(c.next)
		d, err := v.Decide(catalog.Hold{To: v2, After: catalog.NextWindow, Seams: true}, now)
		said := d.Tear + strings.Join(d.Warnings, "")
		if err != nil || len(d.Lineage.Seams) != c.seams || !strings.Contains(said, c.says) || (said == "") != (c.says == "") {
			t.Fatalf("%s: %v, seams %v, and %q", name, err, d.Lineage.Seams, said)
		}
		v = v.under(d.Lineage).at(37 * second)
		if undone := v.mustDecide(t, v1, d.Lineage.Undo.After); len(undone.Lineage.Seams) > 0 || undone.Tear != "" {
			t.Errorf("%s, undone: %+v", name, undone)
		}
		back, err := v.Decide(catalog.Hold{To: v1, After: catalog.NextWindow, Seams: true}, now)
		if at := back.Lineage.Timeline.Last().After; c.seams > 0 && (err != nil || len(back.Lineage.Seams) != 2 || at < 43*second) {
			t.Errorf("%s, and back while the seam lasts: %v, %+v", name, err, back)
		}
	}
}

func TestCellsCanBeCopiedOnlyIfEachRecordHasTheSameOutcome(t *testing.T) {
	const file = `stages: {a: {sources: [{topic: in, format: json, time: ts}], select: {k: k}}},
		sources: [{stage: a, key: [k], aggregates: {n: count()}}], window: {tumbling: 10s}`
	for edit, want := range map[[2]string]bool{
		{"count()", "max(k)"}:    true,
		{"{k: k}", "{k: v}"}:     false,
		{"time: ts", "time: at"}: false,
		{"10s", "20s"}:           false, // other records are late
	} {
		changed := parseFile(t, strings.Replace(file, edit[0], edit[1], 1))
		if got := parseFile(t, file).SameCells(changed); got != want {
			t.Errorf("%q: %t", edit, got)
		}
	}
}
