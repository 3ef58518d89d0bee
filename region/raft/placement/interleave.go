package placement

import "slices"

// Interleave returns a plan in which consecutive shards have different leaders, as far as their voters allow, or nil if it can't improve
// the table. A job that runs on a range of shards then uses several nodes. No replica moves, each node leads as many shards as before,
// and shard 0 keeps its leader.
func (t *Table) Interleave() *Table {
	c, leaders := t.Clone(), map[string]bool{}
	for _, voters := range c.Shards {
		leaders[voters[0]] = true
	}
	changed := false
	for c.exchangeLeaders(len(leaders)) {
		changed = true
	}
	if !changed {
		return nil
	}
	c.Plan++
	c.Reason = "consecutive shards get different leaders"
	return c
}

// exchangeLeaders lets each pair of shards exchange their leaders if that lowers their crowding. It reports whether any has.
func (t *Table) exchangeLeaders(reach int) (changed bool) {
	for i := 1; i < len(t.Shards); i++ {
		for k := i + 1; k < len(t.Shards); k++ {
			a, b := t.Shards[i], t.Shards[k]
			inA, inB := slices.Index(a, b[0]), slices.Index(b, a[0])
			if inA <= 0 || inB <= 0 {
				continue
			}
			exchange := func() {
				a[0], a[inA] = a[inA], a[0]
				b[0], b[inB] = b[inB], b[0]
			}
			before := t.crowding(i, reach) + t.crowding(k, reach)
			exchange()
			if t.crowding(i, reach)+t.crowding(k, reach) < before {
				changed = true
			} else {
				exchange()
			}
		}
	}
	return changed
}

// crowding counts the shards less than reach away from one that have the same leader. Nearer ones weigh more.
func (t *Table) crowding(shard, reach int) (sum int) {
	for distance := 1; distance < reach; distance++ {
		for _, other := range [...]int{shard - distance, shard + distance} {
			if other > 0 && other < len(t.Shards) && t.Shards[other][0] == t.Shards[shard][0] {
				sum += (reach - distance) * (reach - distance)
			}
		}
	}
	return sum
}
