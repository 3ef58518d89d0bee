package archive

import "math"

// maxMillis is the greatest timestamp whose microseconds fit 64 bits. Kafka takes greater ones, as from a producer that sends
// nanoseconds, and a record's hash needs them back. They are stored negated, since no record's timestamp is negative.
const maxMillis = math.MaxInt64 / 1000

// storedTimestamp returns what a file of a version holds for a record's timestamp.
func storedTimestamp(ms int64, version int) int64 {
	switch {
	case version == millisVersion:
		return ms
	case ms > maxMillis:
		return -ms
	}
	return ms * 1000
}

// recordTimestamp undoes storedTimestamp.
func recordTimestamp(stored int64, version int) (ms int64) {
	switch {
	case version == millisVersion:
		return stored
	case stored < -maxMillis:
		return -stored
	}
	return stored / 1000
}
