package relay

import (
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestTheItemsOfARowEndWhereTheyGiveTooMuch(t *testing.T) {
	const size = 1 << 19
	r, told := newChain(t, collecting, "sources: [{stage: in, explode: v, aggregates: {g: max(g), n: count()}}]").relay(0, 1), ""
	r.Withheld = func(w rows.Withheld) { told += w.Why.Error() }
	for _, k := range []string{"a", "b"} {
		r.Add(minuteRow(1, k, crdt.Text(strings.Repeat("x", size)), crdt.ListOf(slices.Repeat([]crdt.Value{crdt.Int(1)}, 1000)...)))
	}
	if n, _, _, _ := crdt.CellHead(r.Drain(0)[0].Cell); n != 2*(maxRelayed/size+1) || strings.Count(told, "from number 66 on") != 2 {
		t.Errorf("%d items count, and it tells %q", n, told)
	}
}

func TestARowWhoseListsWouldNestTooDeepIsWithheld(t *testing.T) {
	for rest, most := range map[string]int{
		"sources: [{stage: in}], select: {v: v}":                    maxListDepth - 1,
		`sources: [{stage: in, aggregates: {v: "collect(v, 99)"}}]`: maxListDepth - 1,
		"sources: [{stage: in, aggregates: {v: last(v)}}]":          maxListDepth,
		"sources: [{stage: in, aggregates: {v: distinct(v)}}]":      maxListDepth,
	} {
		j, v := newChain(t, collecting, rest), crdt.Int(1)
		for depth := 1; depth <= maxListDepth+2; depth++ {
			r, told := j.relay(0, 1), false
			r.Withheld = func(rows.Withheld) { told = true }
			v = crdt.ListOf(v)
			r.Add(minuteRow(1, "a", crdt.Null(), v))
			if got := j.rowsOf(t, r); told != (depth > most) || told != (len(got) == 0) {
				t.Errorf("%s\nat depth %d it gives %s, and tells: %v", rest, depth, got, told)
			}
		}
	}
}

// A join could not place such a row.
func TestARowWithoutAnEventTimeIsLeftOutOfLaterWindows(t *testing.T) {
	const firsts = `{sources: [{topic: t, format: json, time: ts, key: [k], aggregates: {g: first(g), v: first(v)}}], window: {global: true}}`
	j := newChain(t, firsts, "sources: [{stage: in, time: event, aggregates: {n: count()}}], window: {tumbling: 1m}")
	r, told := j.relay(0, 1), ""
	r.LeftOut = func(_ *rows.Row, why string) { told += why }
	for key, time := range map[string]int64{"timed": 1000, "timeless": crdt.MaxTime - 1} {
		row := minuteRow(1, key, crdt.Int(1), crdt.Int(1))
		row.Start, row.End = crdt.MinTime, crdt.MaxTime
		row.Time = time
		r.Add(row)
	}
	if got := j.rowsOf(t, r); !slices.Equal(got, []string{"60[1]"}) || told != "the row has no event time" {
		t.Errorf("the next stage has %q, and it tells %q", got, told)
	}
}
