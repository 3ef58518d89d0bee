// Package offsets tells how many records lie between two offsets of a log.
//
// Kafka numbers records. Pulsar numbers entries, each of which may hold many records. So its offsets are sparse: 1000000001200003 is
// record 3 of the entry with index 12. The leading digit marks them, so that code which only has two offsets, such as that of another
// region, can count. Offsets are stored and hashed, so these numbers never change.
package offsets

const (
	// PerEntry bounds the records of an entry.
	PerEntry = 100_000
	// sparse is above every offset of Kafka: a million records a second reach it in 31 years.
	sparse = 1_000_000_000_000_000
)

// OfEntry returns the offset of the first record of the entry with an index. Like every log, one of entries begins at 0.
func OfEntry(index int64) int64 {
	if index == 0 {
		return 0
	}
	return sparse + index*PerEntry
}

// Entry returns the lowest index whose entry may have a record at or above a sparse offset.
func Entry(offset int64) int64 {
	switch {
	case offset < PerEntry:
		return 0
	case offset < OfEntry(1):
		return 1
	}
	return (offset - sparse) / PerEntry
}

// Floor returns the beginning of the entry that an offset lies in. A search that goes by it reads no entry twice.
func Floor(offset int64) int64 {
	if offset < sparse {
		return offset
	}
	return OfEntry((offset - sparse) / PerEntry)
}

// Between returns about how many records lie between two offsets of a log. It is 0 only if to is not above from.
func Between(from, to int64) int64 {
	if to < sparse || to <= from {
		return max(to-from, 0)
	}
	begun := func(offset int64) int64 {
		if offset <= 0 {
			return 0
		}
		return Entry(offset-1) + 1
	}
	return max(begun(to)-begun(from), 1)
}
