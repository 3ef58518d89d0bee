package emission

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/long"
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
