// Package rowheader defines the headers of the records in which a job writes its rows to a topic. Sinks write them, pipes pass them on,
// and the jobs that read such a topic count each row once by them. It is pure.
package rowheader

import (
	"bytes"
	"slices"

	"github.com/watershed-db/watershed/crdt"
)

// The keys of the headers.
const (
	Job        = "job"
	Generation = "generation"
	Epoch      = "epoch"

	// Only flat rows have the next three. Row has the row's window and key, which the columns need not tell.
	Revision = "revision"
	Complete = "complete"
	Row      = "row"

	// Series is on the upserts that every region writes, if their revisions count records. Two regions' versions of a row can be
	// compared by these counts if they have the same series.
	Series = "series"

	// Duplicate is on a row that every region writes, in all regions but the row's home. Its value is the topic's Address.
	Duplicate = "duplicate"

	// Restated is "true" on an upsert or a tombstone that is written only for consumers that have moved from another region.
	Restated = "restated"
)

// Address identifies one region's topic. A Duplicate header applies only at its address, since no home has the row for another
// deployment, or for a topic to which some program has forwarded the headers.
func Address(deployment string, region crdt.RegionID, topic string) []byte {
	return []byte(deployment + "/" + string(region) + "/" + topic)
}

// IsDuplicate reports whether a record of the topic at an address repeats a row of another region's topic.
func IsDuplicate(headers []crdt.Header, address []byte) bool {
	return findDuplicate(headers, address) >= 0
}

// Forward returns the headers of a record that every region forwards from one topic to another, where a duplicate remains one.
// It does not change its argument.
func Forward(headers []crdt.Header, from, to []byte) []crdt.Header {
	i := findDuplicate(headers, from)
	if i < 0 {
		return headers
	}
	headers = slices.Clone(headers)
	headers[i].Value = to
	return headers
}

func findDuplicate(headers []crdt.Header, address []byte) int {
	for i := range headers {
		if headers[i].Key == Duplicate && bytes.Equal(headers[i].Value, address) {
			return i
		}
	}
	return -1
}
