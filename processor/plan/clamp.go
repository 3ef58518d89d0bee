package plan

import "github.com/watershed-db/watershed/crdt"

// Clamp keeps a quantile, which is rounded, from passing the min or max of the same values.
type Clamp struct {
	quantile, extreme int // among the aggregates
	beyond            int // how a quantile that passes the extreme compares to it
}

// Clamps returns those that some aggregates allow.
func Clamps(all []Aggregate) (list []Clamp) {
	for i, q := range all {
		if q.Op != crdt.OpQuantile {
			continue
		}
		for k, a := range all {
			beyond := map[crdt.Op]int{crdt.OpMin: -1, crdt.OpMax: 1}[a.Op]
			if beyond != 0 && a.Input == q.Input && canon(a.Arg) == canon(q.Arg) && canon(a.Where) == canon(q.Where) {
				list = append(list, Clamp{i, k, beyond})
			}
		}
	}
	return list
}

// Apply corrects the quantile among the aggregates' results.
func (c Clamp) Apply(results []crdt.Value) {
	switch extreme := results[c.extreme]; extreme.Kind() {
	case crdt.KindInt, crdt.KindFloat, crdt.KindDecimal:
		if crdt.Compare(results[c.quantile], extreme) == c.beyond {
			results[c.quantile] = crdt.Float(extreme.NearestFloat())
		}
	}
}
