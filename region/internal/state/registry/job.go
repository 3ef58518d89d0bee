package registry

import (
	"encoding/binary"
	"encoding/hex"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
)

// Tag is the random part of the names that a job's transactions and consumer groups have in Kafka. Without it two
// deployments of one name would use the same names and fence each other. It is drawn when a job is applied and is stored in
// the job's registry entries, so that all regions have it. Jobs that were applied under format 1 have none, the zero Tag.
type Tag [8]byte

// Suffix returns the end of such a name, after the generation or the job.
func (t Tag) Suffix() string {
	if t == (Tag{}) {
		return ""
	}
	return "-" + hex.EncodeToString(t[:])
}

// tagged is set in the stored number of an entry's op where a tag ends the entry.
const tagged = 1 << 7

// Tag takes a tag.
func (r *Reader) Tag() (t Tag) {
	if copy(t[:], r.Take(len(t))); t == (Tag{}) {
		r.Fail("an empty tag")
	}
	return t
}

// Tag returns the tag of a generation; not known where this copy of the registry has yet to hear of the generation.
func (r *Registry) Tag(id crdt.GenerationID) (t Tag, known bool) {
	at := binary.BigEndian.Uint64(id[8:]) // the position of the entry that began it
	if at == 0 || at > r.Position() || r.entries[at-1].Generation != id {
		return t, false
	}
	return r.entries[at-1].Tag, true
}

// Updated returns the pins of a running job that is given another file: its own, and those that the file's sinks and syntax need.
func Updated(live, file []job.Pinned) []job.Pinned {
	pins := slices.Clone(live)
	for _, p := range file {
		if p.KeepsResults() && !slices.ContainsFunc(live, func(l job.Pinned) bool { return l.Name == p.Name }) {
			pins = append(pins, p)
		}
	}
	slices.SortFunc(pins, func(a, b job.Pinned) int { return strings.Compare(a.Name, b.Name) })
	return pins
}

// FormatOf returns the first format whose builds all have the versions.
func FormatOf(pins []job.Pinned) uint32 {
	format := uint32(1)
	for _, p := range pins {
		format = max(format, p.Format())
	}
	return format
}
