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

// Builtins returns the versions of built-ins that a new job may pin while a format is in force: every build that knows the format
// has them. A version that is added after a format was released belongs to the next format.
func Builtins(format uint32) []job.Pinned {
	if format < 2 {
		return job.Released()
	}
	return slices.DeleteFunc(job.Announced(), func(p job.Pinned) bool { return broughtBy(p) > format })
}

// brought holds the format of each feature added after the second format.
var brought = map[job.Pinned]uint32{
	{Name: "fold", Version: 1}:     5,
	{Name: "max_past", Version: 1}: 3,
	{Name: "process", Version: 1}:  4,
	{Name: "pipe", Version: 1}:     5,
	{Name: "window", Version: 1}:   5,
}

func broughtBy(p job.Pinned) uint32 {
	if job.IsRecordPin(p) || isSinkPin(p) {
		return 5
	}
	return brought[p]
}

func isSinkPin(p job.Pinned) bool { return strings.HasPrefix(p.Name, job.SinkPin) }

// Updated returns the pins of a running job that is given another file: its own, and those that the file's sinks need.
func Updated(live, file []job.Pinned) []job.Pinned {
	pins := slices.Clone(live)
	for _, p := range file {
		if isSinkPin(p) && !slices.ContainsFunc(live, func(l job.Pinned) bool { return l.Name == p.Name }) {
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
		if !released[p] {
			format = max(format, 2, broughtBy(p))
		}
	}
	return format
}

var released = func() map[job.Pinned]bool {
	all := make(map[job.Pinned]bool)
	for _, p := range job.Released() {
		all[p] = true
	}
	return all
}()
