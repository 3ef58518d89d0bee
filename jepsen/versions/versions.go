// Package versions finds the current rows among the versions that a sink holds, by the rules that docs/reference/sinks.md gives to every
// consumer. It imports nothing of the product, so that it can judge it.
package versions

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"regexp"
	"slices"
	"time"
)

// ID names a row. The rows of two generations of a job are different rows.
type ID struct {
	Generation string
	Key        string // as JSON
	// Start and End are the window's bounds in Unix milliseconds. Both are 0 for a global window, and the time of a fold's row.
	Start, End int64
	Number     uint64 // of a fold's row
}

// Compare orders rows by generation, window, key and number.
func (id ID) Compare(o ID) int {
	return cmp.Or(cmp.Compare(id.Generation, o.Generation), cmp.Compare(id.End, o.End), cmp.Compare(id.Start, o.Start),
		cmp.Compare(id.Key, o.Key), cmp.Compare(id.Number, o.Number))
}

// Rank orders the versions of a row.
type Rank struct {
	Epoch, Revision uint64
	Complete        bool
}

// CorrectionStep is what a correction or a repair adds to revisions.
const CorrectionStep = 1_000_000_000_000

// Records returns how many records a version of a job without stages has.
func (r Rank) Records() uint64 { return r.Revision % CorrectionStep }

// Compare is positive if r replaces o.
func (r Rank) Compare(o Rank) int {
	if c := r.compareAcrossSessions(o); c != 0 || r.Complete == o.Complete {
		return c
	}
	if r.Complete {
		return 1
	}
	return -1
}

func (r Rank) compareAcrossSessions(o Rank) int {
	return cmp.Or(cmp.Compare(r.Epoch, o.Epoch), cmp.Compare(r.Revision, o.Revision))
}

// Version is a row, or its retraction, as it was sent once.
type Version struct {
	ID        ID
	Rank      Rank
	Retracted bool
	Text      string // the JSON that it was parsed from
	Shard     string // only rows of a job with stages have one
	// Sweep says that it voids the Shard's rows of lower rank whose windows end in (ID.Start, ID.End]. It is Retracted, and its ID.Key
	// is no row's.
	Sweep bool
}

// Parse reads a row as a sink or a query has it. Kafka has the generation and the epoch in headers, so the caller passes them. Files and
// webhooks have them in the row: pass "" and 0 to read them from there.
func Parse(row []byte, generation string, epoch uint64) (Version, error) {
	// A struct would also match a job's own values, such as "Revision", since encoding/json ignores letter case.
	var members map[string]json.RawMessage
	if err := json.Unmarshal(row, &members); err != nil {
		return Version{}, fmt.Errorf("row %s: %w", row, err)
	}
	if members["key"] == nil {
		return Version{}, fmt.Errorf("row %s has no key", row)
	}
	v := Version{ID: ID{Generation: generation, Key: string(members["key"])}, Rank: Rank{Epoch: epoch}, Text: string(row)}
	start, end := time.UnixMilli(0), time.UnixMilli(0) // null leaves them so
	into := map[string]any{"window_start": &start, "window_end": &end, "revision": &v.Rank.Revision, "complete": &v.Rank.Complete,
		"retracted": &v.Retracted}
	fold := members["window_end"] == nil
	if fold {
		into = map[string]any{"time": &end, "number": &v.ID.Number}
	}
	if generation == "" && epoch == 0 {
		into["generation"], into["epoch"] = &v.ID.Generation, &v.Rank.Epoch
	}
	for name, to := range into {
		if text, ok := members[name]; ok {
			if err := json.Unmarshal(text, to); err != nil {
				return Version{}, fmt.Errorf("%s of row %s: %w", name, row, err)
			}
		}
	}
	if fold {
		start = end
	}
	v.ID.Start, v.ID.End = start.UnixMilli(), end.UnixMilli()
	v.readStages(members)
	return v, nil
}

// readStages reads what only a job with stages sends. Any other job may have values of these names, so they have to look right.
func (v *Version) readStages(members map[string]json.RawMessage) {
	var shard string
	if json.Unmarshal(members["shard"], &shard) != nil || !shardName.MatchString(shard) {
		return
	}
	v.Shard = shard
	var after *time.Time
	if v.Retracted && json.Unmarshal(members["sweep"], &after) == nil && after != nil {
		v.Sweep, v.ID.Key, v.ID.Start = true, "sweep of "+shard, after.UnixMilli()
	}
}

var shardName = regexp.MustCompile(`^\d+/\d+$`)

// Highest holds each row's version with the highest rank, retractions included. It grows with the rows, and not with their versions.
type Highest map[ID]Version

// Add takes in a version. Of two with the same rank, the later one stays.
func (h Highest) Add(v Version) {
	if old, ok := h[v.ID]; !ok || v.Rank.Compare(old.Rank) >= 0 {
		h[v.ID] = v
	}
}

// ByOneRule returns the rows of a consumer that only keeps the highest version of each, in the order of their IDs.
func ByOneRule(versions []Version) []Version {
	return Current(slices.DeleteFunc(slices.Clone(versions), func(v Version) bool { return v.Sweep }), false)
}

// Current returns the rows that a consumer has after these versions, in the order of their IDs. With sessions, it also follows the two
// rules for sessions. It always follows the rule for sweeps.
func Current(versions []Version, sessions bool) []Version {
	highest := Highest{}
	byKey := map[ID][]Version{} // also outranked versions: a session that was retracted later has replaced others before
	var sweeps []Version
	for _, v := range versions {
		if v.Sweep {
			sweeps = append(sweeps, v)
			continue
		}
		highest.Add(v)
		if sessions {
			byKey[v.ID.key()] = append(byKey[v.ID.key()], v)
		}
	}
	maps.DeleteFunc(highest, func(id ID, v Version) bool {
		return v.Retracted || slices.ContainsFunc(byKey[id.key()], v.sessionGivesWayTo) || slices.ContainsFunc(sweeps, v.sweptBy)
	})
	return slices.SortedFunc(maps.Values(highest), func(a, b Version) int { return a.ID.Compare(b.ID) })
}

// globalEnd is where a global window ends for a sweep: with the year 9999.
const globalEnd = 253402300799999

// sweptBy reports whether a sweep voids v.
func (v Version) sweptBy(s Version) bool {
	end := v.ID.End
	if v.ID.Start == end {
		end = globalEnd
	}
	return s.Shard == v.Shard && s.ID.Generation == v.ID.Generation && s.ID.Start < end && end <= s.ID.End &&
		s.Rank.compareAcrossSessions(v.Rank) > 0
}

// key is the same for all rows of a key.
func (id ID) key() ID { return ID{Generation: id.Generation, Key: id.Key} }

// sessionGivesWayTo reports whether o, of the same key, has a higher rank and either is a row that overlaps v, or a retraction whose bounds
// hold v.
func (v Version) sessionGivesWayTo(o Version) bool {
	switch {
	case o.Rank.compareAcrossSessions(v.Rank) <= 0:
		return false
	case o.Retracted:
		return o.ID.Start <= v.ID.Start && v.ID.End <= o.ID.End
	}
	return o.ID.Start < v.ID.End && v.ID.Start < o.ID.End
}
