// Package registry is the log from which a region's shards learn of jobs, tables, regions and seals. The region that owns
// shard 0 writes it, and the others copy it. It is pure: its commands decide what is added, and region/shard stores it.
package registry

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace/table"
)

// Decided is a source of this region, the first point that was decided for it, and in which log.
type Decided struct {
	crdt.SourcePoint
	// TopicID is the log's own id for the topic, at most MaxTopicID bytes, or "" if it has none. A recreated topic has a
	// different one.
	TopicID string
}

// Compare orders the records of sources.
func (d Decided) Compare(s crdt.Source) int { return crdt.CompareSources(d.Source, s) }

// AppendTo appends all but the source.
func (d *Decided) AppendTo(b []byte) []byte {
	return wire.AppendBytes(AppendPoint(b, d.Point), d.TopicID)
}

// Read decodes what AppendTo wrote.
func (d *Decided) Read(r *Reader) { d.Point, d.TopicID = r.Point(), r.Text(MaxTopicID) }

// Stopped is a source that its region has stopped.
type Stopped struct {
	Source crdt.Source
	Reason string
	Cause  string // a log.Cause; "" if none was recorded, as before format.StopCauses
}

// Compare orders the records of sources.
func (x Stopped) Compare(s crdt.Source) int { return crdt.CompareSources(x.Source, s) }

// Registry is a region's copy of the registry and what the region itself has recorded beside it. It is immutable once
// handed out; callers change nothing in it.
type Registry struct {
	entries []Entry
	live    map[string]Entry // name to the entry as it stands: file of the last update, Generation of the first; see also unfixEpochs
	decided map[crdt.GenerationID][]Decided
	stopped map[crdt.GenerationID][]Stopped
	tables  map[string]Entry // the live ones by name, each as it was added
	regions map[crdt.RegionID]Stage
	seals   map[crdt.Source]*Seal
	// The ids of the last entries about a table, a region and a seal, or that of the first entry of the last epoch where that one is later.
	tableAt          table.ID
	regionAt, sealAt crdt.GenerationID
	epochAt          crdt.GenerationID             // the id of the first entry of the last epoch; zero in the first one
	changed          map[EntryOp]crdt.GenerationID // the id of the last entry of that epoch with each op
	parts
}

// New returns a registry without entries.
func New() *Registry {
	return &Registry{live: map[string]Entry{}, decided: map[crdt.GenerationID][]Decided{}, stopped: map[crdt.GenerationID][]Stopped{},
		tables: map[string]Entry{}, regions: map[crdt.RegionID]Stage{}, seals: map[crdt.Source]*Seal{},
		changed: map[EntryOp]crdt.GenerationID{}}
}

// Position returns the position of the last entry, 0 before the first.
func (r *Registry) Position() uint64 { return uint64(len(r.entries)) }

// Last returns epoch and position of the last entry, 0 before the first. If two registries have diverged, the one whose
// last entry has the higher epoch wins.
func (r *Registry) Last() (epoch, position uint64) {
	if n := len(r.entries); n > 0 {
		return r.entries[n-1].Epoch, uint64(n)
	}
	return 0, 0
}

// Holds reports whether the registry has this very entry, and so the same ones before it. Position 0 is held by every one.
func (r *Registry) Holds(epoch, position uint64) bool {
	return position == 0 || position <= r.Position() && r.entries[position-1].Epoch == epoch
}

// EpochAt returns the epoch of the entry at a position, 0 if there is none.
func (r *Registry) EpochAt(position uint64) uint64 {
	if position == 0 || position > r.Position() {
		return 0
	}
	return r.entries[position-1].Epoch
}

// PositionOf returns the position of the entry with an id, 0 if the registry does not have it.
func (r *Registry) PositionOf(id crdt.GenerationID) uint64 {
	if position := binary.BigEndian.Uint64(id[8:]); r.Holds(binary.BigEndian.Uint64(id[:8]), position) {
		return position
	}
	return 0
}

// After lists the entries above a position.
func (r *Registry) After(position uint64) []Entry {
	return r.entries[min(position, r.Position()):]
}

// Jobs lists the live generations by name, each as its last entry left it.
func (r *Registry) Jobs() []Entry {
	return lists.Map(lists.SortedKeys(r.live), func(name string) Entry { return r.live[name] })
}

// Live returns how many jobs are live.
func (r *Registry) Live() int { return len(r.live) }

// Job returns a live generation by the name of its entry. Serving takes the name of a job.
func (r *Registry) Job(name string) (Entry, bool) {
	e, ok := r.live[name]
	return e, ok
}

// Gone reports whether a job's generation was deleted, or began with an entry that was rolled back. It is false for a
// generation that this copy of the registry has yet to hear of: ids are those of entries, which only rise, so its id is
// above the last. name is that of the generation, or of its job.
func (r *Registry) Gone(id crdt.GenerationID, name string) bool {
	last := GenerationOf(r.Last())
	return r.live[name].Generation != id && r.jobOf[id] == "" && bytes.Compare(id[:], last[:]) <= 0
}

// Decided lists this region's sources of a generation with their first points, in source order.
func (r *Registry) Decided(id crdt.GenerationID) []Decided { return r.decided[id] }

// HasDecided reports whether the region has decided a generation's sources. It may have none, if the topics exist only in other regions.
func (r *Registry) HasDecided(id crdt.GenerationID) bool {
	_, ok := r.decided[id]
	return ok
}

// Stopped lists the stopped sources of a generation, in source order.
func (r *Registry) Stopped(id crdt.GenerationID) []Stopped { return r.stopped[id] }

// Clone returns a registry that may be changed.
func (r *Registry) Clone() *Registry {
	return &Registry{slices.Clip(r.entries), maps.Clone(r.live), maps.Clone(r.decided), maps.Clone(r.stopped),
		maps.Clone(r.tables), maps.Clone(r.regions), maps.Clone(r.seals), r.tableAt, r.regionAt, r.sealAt, r.epochAt, maps.Clone(r.changed), r.parts}
}

// Next returns the entry that follows the last one, with a new id.
func (r *Registry) Next(epoch uint64, op EntryOp) Entry {
	position := r.Position() + 1
	return Entry{Epoch: epoch, Position: position, Op: op, Generation: GenerationOf(epoch, position)}
}

// Enter appends an entry; the registry must be a clone.
func (r *Registry) Enter(e Entry) {
	last := uint64(1<<17 - 1) // no deployment begins with a higher epoch
	if n := len(r.entries); n > 0 {
		last = r.entries[n-1].Epoch
	}
	if last < e.Epoch { // its owner may have lacked entries that shards here were told of: they are told all again
		at := GenerationOf(e.Epoch, e.Position)
		r.tableAt, r.regionAt, r.sealAt, r.epochAt = table.ID(at), at, at, at
		clear(r.changed)
	}
	r.entries = append(r.entries, e)
	r.changed[e.Op] = GenerationOf(e.Epoch, e.Position)
	ops[e.Op].enter(r, e)
	if e.Lineage != nil {
		r.enterLineage(*e.Lineage)
	}
	if e.Op == JobAdded {
		r.inheritVerdicts(e.Lineage.RescaleOf(e.Generation))
	}
	if e.Op == JobAdded || e.Op == JobUpdated {
		r.unfixEpochs(r.LineageOf(e))
	}
}

// Decide records this region's sources of a generation, in source order; the registry must be a clone.
func (r *Registry) Decide(id crdt.GenerationID, list []Decided) { r.decided[id] = list }

// Stop records the stopped sources of a generation, in source order; the registry must be a clone.
func (r *Registry) Stop(id crdt.GenerationID, list []Stopped) { r.stopped[id] = list }

// Sort brings what was recorded into source order; the registry must be a clone.
func (r *Registry) Sort() {
	for _, list := range r.decided {
		slices.SortFunc(list, func(a, b Decided) int { return a.Compare(b.Source) })
	}
	for _, list := range r.stopped {
		slices.SortFunc(list, func(a, b Stopped) int { return a.Compare(b.Source) })
	}
}
