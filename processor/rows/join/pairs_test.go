package join_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
	"github.com/watershed-db/watershed/processor/rows/join"
)

// busyKey returns the records of a key with over a million pairs, of which three have l.v > r.v.
func busyKey() []rowstest.Arrival {
	lefts, rights := rowstest.Steady(0, 1, 1002, 0, 1), rowstest.Steady(1, 1, 1001, 0, 1)
	lefts[0].V = 1
	for i := 3; i < len(rights); i++ {
		rights[i].V = 1
	}
	return slices.Concat(lefts, rights)
}

func TestAKeyKeepsItsRowsWithAnyNumberOfPairs(t *testing.T) {
	for _, join := range []string{"window: {global: true}, join: {", "window: {tumbling: 10s}, join: {", "join: {between: [-9s, 9s], every: 20s, "} {
		for kind, want := range map[string]int{"inner": 3, "full": 3 + 1001 + 998, "semi": 1, "anti": 1001} {
			got, leftOut, _ := tally(t, join+`on: "l.v > r.v", type: `+kind+"}", rows.Everything(), busyKey())
			if got[1] != want || leftOut != nil {
				t.Errorf("%s%s: %d rows, want %d; left out: %q", join, kind, got[1], want, leftOut)
			}
		}
	}
}

func TestTheMillionthPairOfAKeyWithdrawsNoRow(t *testing.T) {
	stage, all := joinOf(t, `window: {global: true}, join: {on: "l.v > r.v"}`, 0, 1), busyKey()
	if withdrawn, added, _ := costOf(t, stage, all[:len(all)-1], rowstest.Arrival{Input: 1, Key: crdt.Int(1)}); withdrawn != 0 || added != 1 {
		t.Errorf("it withdraws %d rows, and adds %d", withdrawn, added)
	}
}

func TestASlowJoinSaysSoAndCanBeEnded(t *testing.T) {
	stage, span := joinOf(t, `window: {global: true}, join: {on: "l.v > r.v"}`), rows.Everything()
	span.Slow = func(int64) error { return context.Canceled }
	reader, _ := readerOf(stage, rowstest.DeltasOf(stage, busyKey()), crdt.MinTime)
	if err := reader.Rows(span, func(*rows.Row) error { return nil }); !errors.Is(err, context.Canceled) {
		t.Errorf("the walk returns %v", err)
	}
}

// tallyLimited is tally for a job that began before format.WholeJoins, as those of the tests below did.
func tallyLimited(t *testing.T, members string, span rows.Span, arrivals ...[]rowstest.Arrival) (byKey map[int64]int, leftOut []string, moves int) {
	t.Helper()
	return rowstest.Tally(t, joinAt(t, format.WholeJoins-1, members), span, arrivals...)
}

func TestAKeyWithOverAMillionPairsHasNoRowsInThatWindowAndIsNamed(t *testing.T) {
	for _, members := range []string{"window: {tumbling: 10s}, join: {type: full}", "join: {between: [-9s, 9s], every: 10s}"} {
		for _, c := range []struct{ lefts, rights int }{{1000, 1000}, {1001, 1000}, {9000, 112}, {112, 9000}} {
			got, leftOut, _ := tallyLimited(t, members, rows.Everything(), rowstest.Steady(0, 1, c.lefts, 0, 1), rowstest.Steady(1, 1, c.rights, 0, 1),
				rowstest.Steady(0, 2, 2, 0, 1), rowstest.Steady(1, 2, 3, 0, 1), rowstest.Steady(0, 1, 1, 60_000, 1), rowstest.Steady(1, 1, 1, 60_000, 1))
			rowsWanted, told := c.lefts*c.rights+1, []string(nil)
			if c.lefts*c.rights > join.MaxPairs {
				rowsWanted, told = 1, []string{"1 at 10000: " + join.ErrCrowded.Error()}
			}
			if got[1] != rowsWanted || got[2] != 6 || !slices.Equal(leftOut, told) {
				t.Errorf("%s, %v: rows by key %v, and left out %q", members, c, got, leftOut)
			}
		}
	}
}

func TestASearchForAnyPartnerIsBoundedAsPairsAre(t *testing.T) {
	span := rows.Span{From: 100_000, To: crdt.MaxTime, Horizon: crdt.MinTime} // after all pairs
	lefts, rights := rowstest.Steady(0, 1, 1001, 0, 0), rowstest.Steady(1, 1, 1000, 0, 50)
	if got, leftOut, _ := tallyLimited(t, "join: {type: left, between: [0s, 2m], "+joinOn+"}", span, lefts, rights); len(got) > 0 || len(leftOut) != 1 {
		t.Errorf("where `on` rejects them all: rows by key %v, and left out %q", got, leftOut)
	}
	if got, leftOut, _ := tallyLimited(t, "join: {type: left, between: [0s, 2m]}", span, lefts, rights); len(got) > 0 || len(leftOut) > 0 {
		t.Errorf("where the first one fits: rows by key %v, and left out %q", got, leftOut)
	}
}

func TestSemiAndAntiJoinsAreNotCrowdedByPairsThatTheyNeverMake(t *testing.T) {
	for kind, want := range map[string][2]int{"semi": {2000, 0}, "anti": {0, 3}} {
		got, leftOut, _ := tallyLimited(t, "window: {global: true}, join: {type: "+kind+"}", rows.Everything(),
			rowstest.Steady(0, 1, 2000, 0, 1), rowstest.Steady(1, 1, 2000, 0, 1), rowstest.Steady(0, 2, 3, 0, 1))
		if [2]int{got[1], got[2]} != want || leftOut != nil {
			t.Errorf("%s: rows by key %v, and left out %q", kind, got, leftOut)
		}
	}
}

func TestAKeyThatBecomesCrowdedLosesAllItsRows(t *testing.T) {
	stage := joinAt(t, format.WholeJoins-1, `window: {global: true}, join: {on: "l.v > r.v"}`, 0, 1)
	earlier := slices.Concat(rowstest.Steady(0, 1, 1001, 0, 2000), rowstest.Steady(1, 1, 1000, 0, 2000))
	earlier[0].V = 1
	if withdrawn, added, _ := costOf(t, stage, earlier, rowstest.Arrival{Input: 1, Key: crdt.Int(1)}); withdrawn != 1000 || added != 0 {
		t.Errorf("it withdraws %d rows, and adds %d", withdrawn, added)
	}
}
