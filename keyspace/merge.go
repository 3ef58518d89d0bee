package keyspace

import (
	"fmt"
	"maps"
	"slices"
)

// mergeMemtables returns one frozen memtable that is equivalent to adjacent ones, oldest first. It shares what only one of them
// touched, and changes none. With mergeNow it merges the runs that views have read. All others are left to a later reader or the writer.
func mergeMemtables(tables []*memtable, mergeNow bool) (*memtable, error) {
	t := newMemtable()
	t.first = tables[0].first
	t.meta = sumOfAllMeta(tables)
	t.bytes = t.meta.folderBytes()
	for _, newer := range tables {
		t.last, t.chain = newer.last, newer.chain
		t.bytes += newer.bytes - newer.meta.folderBytes()
		for g := range newer.dropped {
			maps.DeleteFunc(t.copies, func(c Copy, _ *copyTable) bool { return c.Generation == g })
		}
		maps.Copy(t.dropped, newer.dropped)
		for c, ct := range newer.copies {
			merged, err := mergeCopies(t.copies[c], ct, mergeNow)
			if err != nil {
				return nil, fmt.Errorf("fold %s: %w", c, err)
			}
			t.copies[c] = merged
		}
	}
	return t, nil
}

// mergeCopies is mergeMemtables for one copy; older may be nil.
func mergeCopies(older, newer *copyTable, mergeNow bool) (*copyTable, error) {
	if older == nil {
		return newer, nil
	}
	c := &copyTable{isCut: older.isCut, cut: older.cut, inParts: older.inParts || newer.inParts, times: make(map[int64]*timeTable, len(older.times))}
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
			if both, err = mergeTimes(old, tt, mergeNow); err != nil {
				return nil, err
			}
		}
		c.times[time] = both
	}
	return c, nil
}

// mergeTimes is mergeMemtables for one time of one copy.
func mergeTimes(older, newer *timeTable, mergeNow bool) (both *timeTable, err error) {
	both = &timeTable{bytes: older.bytes + newer.bytes, runs: slices.Concat(older.all(), newer.all())}
	if mergeNow && (older.read.Load() || newer.read.Load()) {
		_, err = both.merged()
	}
	return both, err
}
