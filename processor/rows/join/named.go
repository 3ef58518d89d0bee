package join

import (
	"bytes"
	"slices"

	"github.com/watershed-db/watershed/processor/record"
	"github.com/watershed-db/watershed/processor/rows"
)

// Only makes the reader give no rows but those with some sorted keys, which end with the rows' names.
func (r *Reader) Only(keys [][]byte) {
	r.named = keys
	r.wanted = func(key []byte) bool {
		_, found := slices.BinarySearchFunc(keys, key, bytes.Compare)
		return found
	}
}

// namedTimes returns the least and the greatest time in the names of the present key's wanted rows. A name has the time of its record,
// or of the first one of its pair. So a few rows of a busy key are found without reading its other records.
func (j *pairer) namedTimes() (from, to int64) {
	if j.named == nil {
		return -rows.Far, rows.Far
	}
	from, to = rows.Far, -rows.Far
	prefix := j.out.OpenKey()
	first, _ := slices.BinarySearchFunc(j.named, prefix, bytes.Compare)
	for _, key := range j.named[first:] {
		if !bytes.HasPrefix(key, prefix) {
			break
		}
		_, time := record.Head(key[len(prefix):])
		from, to = min(from, time), max(to, time)
	}
	return from, to
}

// scanNamed is Scan for a range that namedTimes has narrowed. A whole page would reach far beyond it.
func (j *pairer) scanNamed(input int, from, to int64) rows.Scan {
	if j.named == nil {
		return j.in.Scan(input, from, to)
	}
	return j.in.Probe(input, from, to)
}
