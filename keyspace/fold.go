package keyspace

import (
	"fmt"
	"maps"
	"slices"
)

// foldTables returns one frozen table that is equivalent to two adjacent ones. It shares what only one of them touched, and
// changes neither. The newer one's spans all lie above the older one's. Without merge, runs are left for later.
func foldTables(older, newer *table, merge bool) (*table, error) {
	t := &table{
		first: older.first, last: newer.last, chain: newer.chain,
		copies:  make(map[Copy]*copyTable, len(older.copies)),
		dropped: maps.Clone(older.dropped),
		meta:    older.meta.clone(),
		bytes:   older.bytes + newer.bytes,
	}
	for c, ct := range older.copies {
		if _, gone := newer.dropped[c.Generation]; !gone {
			t.copies[c] = ct
		}
	}
	maps.Copy(t.dropped, newer.dropped)
	for c, ct := range newer.copies {
		folded, err := foldCopies(t.copies[c], ct, merge)
		if err != nil {
			return nil, fmt.Errorf("fold %s: %w", c, err)
		}
		t.copies[c] = folded
	}
	t.meta.fold(&newer.meta)
	return t, nil
}

// foldCopies is foldTables for one copy; older may be nil.
func foldCopies(older, newer *copyTable, merge bool) (*copyTable, error) {
	if older == nil {
		return newer, nil
	}
	c := &copyTable{isCut: older.isCut, cut: older.cut, times: make(map[int64]*timeTable, len(older.times))}
	for time, tt := range older.times {
		if !newer.isCut || time > newer.cut {
			c.times[time] = tt
		}
	}
	if newer.isCut && (!c.isCut || c.cut < newer.cut) {
		c.isCut, c.cut = true, newer.cut
	}
	for time, tt := range newer.times {
		both := tt
		if old := c.times[time]; old != nil {
			var err error
			if both, err = foldTimes(old, tt, merge); err != nil {
				return nil, err
			}
		}
		c.times[time] = both
	}
	return c, nil
}

// foldTimes is foldTables for one time of one copy.
func foldTimes(older, newer *timeTable, merge bool) (both *timeTable, err error) {
	both = &timeTable{bytes: older.bytes + newer.bytes, runs: slices.Concat(older.all(), newer.all())}
	if merge {
		_, err = both.merged()
	}
	return both, err
}
