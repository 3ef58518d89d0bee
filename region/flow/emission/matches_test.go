package emission

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// runsOf returns a stage with a row for each run of two or more records of side 0. A multiple of 5 ends a run, and so does its WITHIN.
func runsOf(within, lookback string) string {
	return fmt.Sprintf(`runs: {sources: [{%s, where: "side == 0"}], select: {n: s},
		over: {pattern: "p{2,}", within: %s, lookback: %s, define: {p: "v %% 5 != 0"}, values: {s: sum(v)}}}`, disordered, within, lookback)
}

// unionsOf returns jobs that unite the stage runs with rows of side 1, by a name for those.
func unionsOf(runs string) map[string]string {
	const (
		sideOne = disordered + `, where: "side == 1"`
		framed  = `framed: {sources: [{` + sideOne + `}], over: {values: {s: {of: sum(v), range: [-1s, 0s]}}}, select: {n: s}}`
		windows = `windows: {sources: [{` + sideOne + `, aggregates: {n: sum(v)}}], window: {tumbling: 200ms}}`
		visits  = `visits: {sources: [{` + sideOne + `, aggregates: {n: sum(v)}}], window: {session: 30ms}}`
		united  = `united: {sources: [{stage: runs}, {stage: windows}], select: {n: n}}`
	)
	union := func(a, b string, stages ...string) string {
		return fmt.Sprintf("stages: {%s, %s}, sources: [{stage: %s}, {stage: %s}], select: {n: n}", runs, strings.Join(stages, ", "), a, b)
	}
	return map[string]string{
		"frames":   union("runs", "framed", framed),
		"windows":  union("runs", "windows", windows),
		"sessions": union("runs", "visits", visits),
		"nested":   union("united", "framed", windows, united, framed),
	}
}

// foreverOrADay are the lookbacks of a global pattern, and of one in slices.
var foreverOrADay = []string{"forever", "1d"}

func TestNoRowOfAUnionWaitsForTheWithinOfAPattern(t *testing.T) {
	for _, lookback := range foreverOrADay {
		unions := unionsOf(runsOf("1h", lookback))
		for name, finalAt := range map[string]int64{"frames": 1051, "windows": 1200, "sessions": 1080, "nested": 1051} {
			t.Run(lookback+"/"+name, func(t *testing.T) {
				b := newDeliveryBench(t, unions[name], onceSink)
				b.put("a", 1010, 0, 7, 1)
				b.put("b", 1020, 0, 7, 2)
				b.put("a", 1020, 0, 8, 4)
				b.put("a", 1021, 0, 8, 4)
				b.put("a", 1030, 0, 7, 5)
				b.put("b", 1050, 1, 7, 40)
				b.pass(1030)
				b.want("while a record may still come before the one that ends a run")
				b.pass(1031)
				b.want("then", "3")
				b.pass(finalAt - 1)
				b.want("before the other branch's row is final")
				b.pass(finalAt)
				b.want("then", "40")
				b.pass(1020 + 3_600_000 - 1)
				if name == "nested" {
					b.want("when the inner union's window closes", "40")
				}
				b.want("while a run may go on")
				b.put("a", 1020+3_600_000-1, 0, 8, 1)
				b.pass(1020 + 3_600_000)
				b.want("at the end of a run's WITHIN", "9")
			})
		}
	}
}

func TestTheFirstMatchOfAKeyIsNotSentWhileItMayGrow(t *testing.T) {
	for _, lookback := range foreverOrADay {
		b := newDeliveryBench(t, "stages: {"+runsOf("1s", lookback)+"}, sources: [{stage: runs, key: [k], aggregates: {n: first(n)}}], window: {global: true, every: change}", onceSink)
		b.put("a", 1010, 0, 7, 1)
		b.put("a", 1020, 0, 7, 2)
		b.pass(1500)
		b.want(lookback + ": while the run may go on")
		b.put("a", 1600, 0, 7, 4)
		b.pass(2601)
		b.want(lookback+": then", "7")
	}
}

func TestEachRowOfAUnionOfMatchesIsAppendedOnceThroughSimulatedFaults(t *testing.T) {
	for _, lookback := range foreverOrADay {
		for name, body := range unionsOf(runsOf("150ms", lookback)) {
			t.Run(lookback+"/"+name, func(t *testing.T) {
				for seed := range long.Rounds(*simSeeds) {
					b, d := newDeliveryBench(t, body, onceSink), day{seed: seed, idles: seed%2 == 1, restarts: seed%8 >= 4}
					b.play(d, func() { b.checkAppended(d) })
				}
			})
		}
	}
}

// hasSuccessor reports whether the sink has got an overlapping match as the correction of the one with a name.
func (b *deliveryBench) hasSuccessor(name string) bool {
	old := b.committed[slices.IndexFunc(b.committed, func(row rows.Row) bool { return rowName(&row) == name })]
	was, isMatch := record.TracedMatch(old.Key)
	return isMatch && b.generation().Spec.Identity != nil && slices.ContainsFunc(b.committed, func(row rows.Row) bool {
		is, _ := record.TracedMatch(row.Key)
		corrects := !row.Hidden && (row.Change == rows.Corrected || row.Change == rows.Restated) && rowName(&row) != name
		return corrects && bytes.Equal(record.Identity(row.Key), record.Identity(old.Key)) && is.First <= was.Last && was.First <= is.Last
	})
}

// matchesOf returns a job whose rows are the sums of a pattern's matches. p is any value below 100, and q any other.
func matchesOf(pattern, skip, lookback string) string {
	define := `p: "v < 100"`
	if strings.Contains(pattern, "q") {
		define += `, q: "v >= 100"`
	}
	return fmt.Sprintf(`allowed_lateness: 1h, sources: [{%s, where: "side == 0"}], select: {n: s},
		over: {pattern: %q, skip: %s, within: 2s, lookback: %s, define: {%s}, values: {s: sum(v)}}`, disordered, pattern, skip, lookback, define)
}

// appended works, and returns the values that the topic has got as new rows since the last call.
func (o *onceTopic) appended() string {
	o.t.Helper()
	if err := o.work(); err != nil {
		o.t.Fatal(err)
	}
	o.earlier = append(o.earlier, o.committed...)
	added := slices.DeleteFunc(o.take(), func(row string) bool { return strings.Contains(row, " ") })
	return strings.Join(slices.Sorted(slices.Values(added)), " ")
}

func TestAMatchThatALateRecordChangesIsNotAppendedAgain(t *testing.T) {
	type records map[int64]int // values by their times
	type step struct {
		late      records
		watermark int64
		want      string
	}
	const past, next = "past last row", "to next row"
	for name, c := range map[string]struct {
		pattern, skip string
		first         records
		steps         []step
	}{
		"another first record": {"p{2,} q", past, records{3100: 1, 3200: 2, 4100: 100}, []step{{nil, 4500, "103"}, {records{3000: 4}, 4500, ""}}},
		"another last one":     {"p q", past, records{3100: 1, 4100: 100}, []step{{nil, 4500, "101"}, {records{3900: 200}, 4500, ""}}},
		"both":                 {"p+ q", past, records{3100: 1, 4100: 100}, []step{{nil, 4500, "101"}, {records{3000: 2, 3900: 200}, 4500, ""}}},
		"a split":              {"p+ q", past, records{3100: 1, 3300: 2, 4100: 100}, []step{{nil, 4500, "103"}, {records{3200: 200}, 4500, "201"}}},
		"a new neighbour":      {"p q", past, records{3100: 1, 3200: 100}, []step{{nil, 4500, "101"}, {records{3300: 2, 3400: 200}, 4500, "202"}}},
		"a further start":      {"p+ q", next, records{3100: 1, 4100: 100}, []step{{nil, 4500, "101"}, {records{3000: 2}, 4500, "103"}}},
		"the same start":       {"p+ q", next, records{3100: 1, 4100: 100}, []step{{nil, 4500, "101"}, {records{3900: 200}, 4500, ""}}},
		"an overlapping match": {"p p", "to last p", records{3100: 1, 3200: 2}, []step{{nil, 4500, "3"}, {records{3300: 4}, 4500, "6"}}},
		"a shift": {"p{3}", past, records{3100: 1, 3200: 2, 3300: 3, 3400: 4, 3500: 5, 3600: 6, 3700: 7, 4700: 8},
			[]step{{nil, 4500, "15 6"}, {records{3000: 10}, 4500, ""}, {nil, 4800, "21"}}},
		"one that is due later": {"p q{2}", past, records{3100: 1, 3300: 100, 3400: 101, 4700: 102},
			[]step{{nil, 4500, "202"}, {records{3350: 2}, 4500, ""}, {nil, 4800, ""}, {records{4900: 3, 4910: 100, 4920: 100}, 5000, "203"}}},
		"one that is due at once": {"p q{2}", past, records{3100: 1, 3300: 100, 3400: 101, 4700: 102},
			[]step{{nil, 4500, "202"}, {records{3350: 2}, 4800, ""}}},
	} {
		for _, lookback := range []string{"forever", "4s"} {
			for _, restarts := range []bool{false, true} {
				t.Run(fmt.Sprint(name, "/", lookback, "/", restarts), func(t *testing.T) {
					b := newOnceTopic(t, matchesOf(c.pattern, c.skip, lookback))
					for i, s := range c.steps {
						if i == 0 {
							s.late = c.first
						}
						for _, time := range slices.Sorted(maps.Keys(s.late)) {
							b.put("a", time, 0, 7, s.late[time])
						}
						if b.pass(s.watermark); restarts {
							b.elect()
						}
						if got := b.appended(); got != s.want {
							t.Errorf("step %d appends %q, want %q", i, got, s.want)
						}
					}
				})
			}
		}
	}
}

func TestAMatchIsKnownAsASuccessorBeforeItsFormerVersionIsGone(t *testing.T) {
	old := match{record.Stretch{First: 10, Last: 20}, 1}
	longer, neighbour := match{record.Stretch{First: 5, Last: 20}, 2}, match{record.Stretch{First: 20, Last: 30}, 3}
	if next, ok := chooseSuccessor(old, []match{longer, old, neighbour}, true); !ok || next != longer {
		t.Errorf("the successor is %v: %t", next, ok)
	}
	if next, ok := chooseSuccessor(old, []match{old, neighbour}, true); ok {
		t.Errorf("the neighbour %v is a successor", next)
	}
}
