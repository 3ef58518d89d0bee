package keyspace

import (
	"bytes"
	"errors"
	"slices"
	"sort"
	"strings"
	"sync"
	"unsafe"
)

// metaTable holds a memtable's small values, as a log of what was done to them. A command that sets many of them names them in order,
// so logging them costs no look-up, and sorting the log is a merge of few runs. Range deletions are kept beside the log. So the cost of
// deleting a range doesn't depend on the number of values.
type metaTable struct {
	log     []metaOp
	cuts    []metaCut
	folders []folder // what PutAll has written

	// Only the goroutine that applies commands uses these, and only if a command reads a value.
	latest  map[string]int // by key: its last place in the log
	indexed int            // how much of the log that covers

	// overwritten has the places in the log of the keys that overwrite has written last. Only an active memtable has it.
	overwritten map[string]int

	once   sync.Once
	sorted []metaOp // see inOrder
}

// metaOp is something done to a key: a value set, or the key deleted. Its bytes never change once its memtable is frozen.
type metaOp struct {
	key     string
	value   []byte
	deleted bool
}

func (op *metaOp) keyBytes() []byte { return unsafe.Slice(unsafe.StringData(op.key), len(op.key)) }

// metaCut is a deletion of the keys in [from, to).
type metaCut struct {
	from, to []byte
	after    int // how long the log was then
}

func (c *metaCut) covers(key string) bool { return string(c.from) <= key && key < string(c.to) }

// set retains its arguments. It returns by how many bytes the memtable has grown.
func (m *metaTable) set(key, value []byte, deleted bool) int64 {
	delete(m.overwritten, string(key))
	if len(m.log) == cap(m.log) {
		m.log = slices.Grow(m.log, max(len(m.log), 8)) // twice as many: append takes smaller steps, and copies more
	}
	m.log = append(m.log, metaOp{unsafe.String(unsafe.SliceData(key), len(key)), value, deleted})
	return metaBytes + int64(len(key)+len(value))
}

// overwrite sets a value, in the place of the last one if it can. It copies its arguments, and returns by how many bytes the memtable has grown.
func (m *metaTable) overwrite(key, value []byte, a *arena) (grown int64) {
	place, ok := m.overwritten[string(key)]
	if !ok || m.hidesAt(m.log[place].key, place) {
		grown = m.set(a.copy(key), a.copy(value), false)
		if m.overwritten == nil {
			m.overwritten = map[string]int{}
		}
		m.overwritten[m.log[len(m.log)-1].key] = len(m.log) - 1
		return grown
	}
	op := &m.log[place]
	if len(value) > cap(op.value) {
		op.value = a.copy(value)
		return int64(len(value))
	}
	op.value = append(op.value[:0], value...)
	return 0
}

// deleteRange retains its arguments, and drops the earlier deletions that it covers. It returns by how many bytes the memtable has grown.
func (m *metaTable) deleteRange(from, to []byte) int64 {
	grown := metaBytes + int64(len(from)+len(to))
	m.cuts = slices.DeleteFunc(m.cuts, func(c metaCut) bool {
		covered := bytes.Compare(from, c.from) <= 0 && bytes.Compare(c.to, to) <= 0
		if covered {
			grown -= metaBytes + int64(len(c.from)+len(c.to))
		}
		return covered
	})
	m.cuts = append(m.cuts, metaCut{from, to, len(m.log)})
	return grown - m.deleteNames(from, to)
}

// hides reports whether a deletion of a range covers the key, whatever came after it.
func (m *metaTable) hides(key string) bool { return m.hidesAt(key, -1) }

// hidesAt reports whether a deletion of a range covers the key, and came after a place in the log.
func (m *metaTable) hidesAt(key string, place int) bool {
	for i := range m.cuts {
		if m.cuts[i].after > place && m.cuts[i].covers(key) {
			return true
		}
	}
	return false
}

// lookUp returns a copy of the value under a key, whether there is one, and whether the memtable knows that at all. Only the goroutine
// that applies commands may call it.
func (m *metaTable) lookUp(key []byte) (value []byte, ok, known bool) {
	if m.latest == nil && len(m.log) > 0 {
		m.latest = make(map[string]int, len(m.log))
	}
	for ; m.indexed < len(m.log); m.indexed++ {
		m.latest[m.log[m.indexed].key] = m.indexed
	}
	if i, ok := m.latest[string(key)]; ok && !m.hidesAt(m.log[i].key, i) {
		return append([]byte{}, m.log[i].value...), !m.log[i].deleted, true
	}
	return m.outsideLog(key)
}

// search is lookUp for any reader of a frozen memtable.
func (m *metaTable) search(key []byte) (value []byte, ok, known bool) {
	if ops := opsFrom(m.inOrder(), key); len(ops) > 0 && ops[0].key == string(key) {
		return append([]byte{}, ops[0].value...), !ops[0].deleted, true
	}
	return m.outsideLog(key)
}

// outsideLog is search for a key that the log lacks.
func (m *metaTable) outsideLog(key []byte) (value []byte, ok, known bool) {
	value, ok = m.named(key)
	return value, ok, ok || m.hides(string(key))
}

var errScanEnded = errors.New("scan stopped early: the reader needs no more values (not a failure)")

// scanOver is View.Scan for a frozen memtable that lies over the database's values. It seeks past the ranges that it has deleted: after a
// backlog those hold a mark for every row, and each round of a feeder or sink scans them until the memtable is written.
func (m *metaTable) scanOver(it iterator, each func(key, value []byte) bool) error {
	ok := it.First()
	// storedBelow gives the database's values below a key, or all for nil.
	storedBelow := func(bound []byte) error {
		for ok && (bound == nil || bytes.Compare(it.Key(), bound) < 0) {
			if cut := m.cutOver(it.Key()); cut != nil {
				ok = it.SeekGE(cut.to)
				continue
			}
			value, err := it.ValueAndErr()
			if err != nil {
				return err
			}
			if !each(it.Key(), value) {
				return errScanEnded
			}
			ok = it.Next()
		}
		return nil
	}
	err := m.each(func(key, value []byte, deleted bool) error {
		if err := storedBelow(key); err != nil {
			return err
		}
		if ok && bytes.Equal(it.Key(), key) {
			ok = it.Next()
		}
		if !deleted && !each(key, value) {
			return errScanEnded
		}
		return nil
	})
	if err == nil {
		err = storedBelow(nil)
	}
	if err == nil || errors.Is(err, errScanEnded) {
		return it.Error()
	}
	return err
}

// cutOver returns a deletion of a range that covers the key, or nil.
func (m *metaTable) cutOver(key []byte) *metaCut {
	for i := range m.cuts {
		if c := &m.cuts[i]; bytes.Compare(c.from, key) <= 0 && bytes.Compare(key, c.to) < 0 {
			return c
		}
	}
	return nil
}

// opsFrom returns the sorted ops from a key on.
func opsFrom(ops []metaOp, key []byte) []metaOp {
	return ops[sort.Search(len(ops), func(i int) bool { return ops[i].key >= string(key) }):]
}

// inOrder returns the last thing that a frozen memtable did to each key, unless it deleted a range with the key afterwards.
func (m *metaTable) inOrder() []metaOp {
	m.once.Do(func() { m.sorted = mergeOps(m.appendRuns(nil)) })
	return m.sorted
}

// appendRuns appends the ascending stretches of the log, without what its own deletions of ranges have removed.
func (m *metaTable) appendRuns(runs [][]metaOp) [][]metaOp {
	start := 0
	for i := range m.log {
		switch {
		case m.hidesAt(m.log[i].key, i):
			runs, start = appendRun(runs, m.log[start:i]), i+1
		case i > start && m.log[i].key <= m.log[i-1].key:
			runs, start = appendRun(runs, m.log[start:i]), i
		}
	}
	return appendRun(runs, m.log[start:])
}

func appendRun(runs [][]metaOp, run []metaOp) [][]metaOp {
	if len(run) == 0 {
		return runs
	}
	return append(runs, run)
}

// mergeOps merges sorted runs, oldest first, and keeps the newest op of each key. It changes none, and may return one of them.
func mergeOps(runs [][]metaOp) []metaOp {
	switch len(runs) {
	case 0:
		return nil
	case 1:
		return runs[0]
	}
	total, half, taken := 0, 1, len(runs[0])
	for _, run := range runs {
		total += len(run)
	}
	for ; half < len(runs)-1 && 2*taken+len(runs[half]) < total; half++ { // by ops, so that a long run is not copied for each short one
		taken += len(runs[half])
	}
	older, newer := mergeOps(runs[:half]), mergeOps(runs[half:])
	ops := make([]metaOp, 0, len(older)+len(newer))
	for len(older) > 0 && len(newer) > 0 {
		order := strings.Compare(older[0].key, newer[0].key)
		if order < 0 {
			ops = append(ops, older[0])
		} else {
			ops, newer = append(ops, newer[0]), newer[1:]
		}
		if order <= 0 {
			older = older[1:]
		}
	}
	return append(append(ops, older...), newer...)
}

// sumOfMeta returns a frozen metaTable that is equivalent to those of some memtables, oldest first, for the keys in [from, to). Its
// log is in order.
func sumOfMeta(tables []*memtable, from, to []byte) *metaTable {
	return sumOfRuns(tables, from, to, func(m *metaTable, runs [][]metaOp) [][]metaOp {
		ops := opsFrom(m.inOrder(), from)
		return appendRun(runs, ops[:len(ops)-len(opsFrom(ops, to))])
	})
}

// sumOfAllMeta is sumOfMeta for all keys. It does not sort what a later memtable deletes as a range.
func sumOfAllMeta(tables []*memtable) *metaTable {
	return sumOfRuns(tables, nil, []byte{0xff}, (*metaTable).appendRuns)
}

func sumOfRuns(tables []*memtable, from, to []byte, appendRuns func(*metaTable, [][]metaOp) [][]metaOp) *metaTable {
	sum := new(metaTable)
	var runs [][]metaOp
	for _, t := range tables {
		for _, c := range t.meta.cuts {
			sum.deleteRange(c.from, c.to)
			runs = withoutRange(runs, c)
		}
		runs = appendRuns(t.meta, runs)
		sum.addNames(t.meta, from, to)
	}
	sum.log = mergeOps(runs)
	sum.once.Do(func() { sum.sorted = sum.log })
	return sum
}

// withoutRange returns what a deletion leaves of sorted runs.
func withoutRange(runs [][]metaOp, c metaCut) (left [][]metaOp) {
	for _, run := range runs {
		rest := opsFrom(run, c.from)
		if after := opsFrom(rest, c.to); len(after) < len(rest) {
			left, run = appendRun(left, run[:len(run)-len(rest)]), after
		}
		left = appendRun(left, run)
	}
	return left
}
