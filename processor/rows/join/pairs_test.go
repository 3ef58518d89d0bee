package join_test

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/rows/internal/rowstest"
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
