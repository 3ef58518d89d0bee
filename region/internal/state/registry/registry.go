// Package registry is the log from which a region's shards learn of jobs, tables, regions and seals. The region that owns
// shard 0 writes it, and the others copy it. It is pure: region/shard decides what is added, and stores it.
package registry

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/keyspace/table"
	"github.com/watershed-db/watershed/processor/job"
)

// EntryOp says what a registry entry did.
type EntryOp uint8

// What registry entries do. The numbers are on disk.
const (
	JobAdded   EntryOp = iota + 1 // a new generation: its id is the entry's (Epoch, Position)
	JobUpdated                    // a different file with the same meaning
	JobDeleted
	TableAdded // a new table: its id is the entry's (Epoch, Position)
	TableDropped
	RegionAdded // or it stays after all
	RegionLeaves
	RegionRemoved
	LogSealed      // File is the encoded Seal
	VerdictEntered // File is the encoded Verdict
)

// Entry is one entry of the registry, in the order of the owner region's shard 0. Entries are immutable.
type Entry struct {
	Epoch, Position uint64 // Position counts from 1 without gaps
	Op              EntryOp
	Generation      crdt.GenerationID // which one it is about, or which table by the bytes of its id
	Name            string
	File            []byte
	Table           table.Def // of an entry about a table; what follows is of jobs alone
	Meaning         [32]byte
	Pinned          []job.Pinned
	Tag             Tag
}

// GenerationOf returns the id of the generation that the entry at (epoch, position) began. A region's own counter could be
// reused after a takeover; these can't.
func GenerationOf(epoch, position uint64) (id crdt.GenerationID) {
	binary.BigEndian.PutUint64(id[:8], epoch)
	binary.BigEndian.PutUint64(id[8:], position)
	return id
}

// Earlier reports whether the entry with the id a comes before that with the id b.
func Earlier(a, b [16]byte) bool { return bytes.Compare(a[:], b[:]) < 0 }

// An entry says which format its pins need, so that a build without these versions refuses it and does not run the job with another
// meaning. Up to format 5 that is a mark in the byte of its op. Later entries have formatFollows there, which no older build takes for
// an op, and then the format and the op in fields of their own.
const (
	pinsNewer, pinsThird, pinsFourth = 0x40, 0x20, 0x10
	pinsFifth                        = pinsThird | pinsFourth
	formatFollows                    = pinsNewer | pinsThird | pinsFourth
)

// formatMarks has the marks of the formats from 1.
var formatMarks = []byte{0, pinsNewer, pinsThird, pinsFourth, pinsFifth}

// appendKind appends the entry's op and format, and whether it has a tag.
func (e Entry) appendKind(b []byte) []byte {
	var tag byte
	if e.Tag != (Tag{}) {
		tag = tagged
	}
	format := FormatOf(e.Pinned)
	if mutant.On("pins-of-the-second-format") {
		format = min(format, 2)
	}
	if format > uint32(len(formatMarks)) {
		return append(binary.AppendUvarint(append(b, formatFollows|tag), uint64(format)), byte(e.Op))
	}
	return append(b, byte(e.Op)|formatMarks[format-1]|tag)
}

// kind reads what appendKind wrote.
func (r *Reader) kind() (op EntryOp, format uint32, hasTag bool) {
	first := r.Byte()
	op, hasTag = EntryOp(first&^(formatFollows|tagged)), first&tagged != 0
	format = uint32(1 + slices.Index(formatMarks, first&formatFollows))
	if first&^tagged == formatFollows {
		format, op = r.Uint32(), EntryOp(r.Byte())
		if format <= uint32(len(formatMarks)) {
			format = 0 // it has one encoding only
		}
	}
	if format == 0 || op < JobAdded || op > VerdictEntered || hasTag && op > JobDeleted {
		r.Fail("registry entry of kind %d", first)
	}
	return op, format, hasTag
}

// AppendTo appends the entry's encoding.
func (e Entry) AppendTo(b []byte) []byte {
	b = e.appendKind(binary.AppendUvarint(binary.AppendUvarint(b, e.Epoch), e.Position))
	b = wire.AppendBytes(append(b, e.Generation[:]...), e.Name)
	b = wire.AppendBytes(b, e.File)
	if e.Op == TableAdded || e.Op == TableDropped {
		return AppendTable(b, e.Table)
	}
	b = AppendPins(append(b, e.Meaning[:]...), e.Pinned)
	if e.Tag != (Tag{}) {
		b = append(b, e.Tag[:]...)
	}
	return b
}

// DecodeEntry decodes one whole encoded entry. It shares no bytes with b.
func DecodeEntry(b []byte) (Entry, error) {
	r := Reader{wire.Reader{B: bytes.Clone(b)}}
	e := r.Entry()
	return e, r.Done()
}

// Entry reads an entry, which shares the buffer's bytes.
func (r *Reader) Entry() (e Entry) {
	e.Epoch, e.Position = r.Uvarint(), r.Uvarint()
	op, format, hasTag := r.kind()
	e.Op = op
	e.Generation, e.Name, e.File = r.Take16(), r.Text(MaxName), r.Bytes(MaxFile)
	if e.Op == TableAdded || e.Op == TableDropped {
		e.Table = r.Table()
		if e.Table.Name != e.Name {
			r.Fail("an entry of table %q about %q", e.Table.Name, e.Name)
		}
		return e
	}
	e.Meaning, e.Pinned = r.Take32(), r.Pins()
	if r.Err == nil && format != FormatOf(e.Pinned) {
		r.Fail("registry entry of format %d with the pins of another format", format)
	}
	if hasTag {
		e.Tag = r.Tag()
	}
	if e.Op == VerdictEntered && r.Err == nil {
		_, err := e.verdict()
		r.Check(err)
	}
	if e.Op == LogSealed {
		value := Reader{wire.Reader{B: e.File}}
		if value.Seal(); r.Err == nil && value.Done() != nil {
			r.Fail("not a valid seal: %v", value.Err)
		}
	}
	return e
}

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
}

// Compare orders the records of sources.
func (x Stopped) Compare(s crdt.Source) int { return crdt.CompareSources(x.Source, s) }

// Registry is a region's copy of the registry and what the region itself has recorded beside it. It is immutable once
// handed out; callers change nothing in it.
type Registry struct {
	entries []Entry
	live    map[string]Entry // name to the entry as it stands: file of the last update, Generation of the first
	decided map[crdt.GenerationID][]Decided
	stopped map[crdt.GenerationID][]Stopped
	tables  map[string]Entry // the live ones by name, each as it was added
	regions map[crdt.RegionID]Stage
	seals   map[crdt.Source]*Seal
	// The ids of the last entries about a table, a region and a seal, or that of the first entry of the last epoch where that one is later.
	tableAt          table.ID
	regionAt, sealAt crdt.GenerationID
	verdicts         verdicts
}

// New returns a registry without entries.
func New() *Registry {
	return &Registry{live: map[string]Entry{}, decided: map[crdt.GenerationID][]Decided{}, stopped: map[crdt.GenerationID][]Stopped{},
		tables: map[string]Entry{}, regions: map[crdt.RegionID]Stage{}, seals: map[crdt.Source]*Seal{}}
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

// After lists the entries above a position.
func (r *Registry) After(position uint64) []Entry {
	return r.entries[min(position, r.Position()):]
}

// Jobs lists the live jobs by name, each as its last entry left it.
func (r *Registry) Jobs() []Entry {
	return lists.Map(slices.Sorted(maps.Keys(r.live)), func(name string) Entry { return r.live[name] })
}

// Live returns how many jobs are live.
func (r *Registry) Live() int { return len(r.live) }

// Job returns a live job.
func (r *Registry) Job(name string) (Entry, bool) {
	e, ok := r.live[name]
	return e, ok
}

// Gone reports whether a job's generation was deleted, or began with an entry that was rolled back. It is false for a
// generation that this copy of the registry has yet to hear of: ids are those of entries, which only rise, so its id is
// above the last.
func (r *Registry) Gone(id crdt.GenerationID, name string) bool {
	last := GenerationOf(r.Last())
	return r.live[name].Generation != id && bytes.Compare(id[:], last[:]) <= 0
}

// Decided lists this region's sources of a generation with their first points, in source order.
func (r *Registry) Decided(id crdt.GenerationID) []Decided { return r.decided[id] }

// Stopped lists the stopped sources of a generation, in source order.
func (r *Registry) Stopped(id crdt.GenerationID) []Stopped { return r.stopped[id] }

// Clone returns a registry that may be changed.
func (r *Registry) Clone() *Registry {
	return &Registry{slices.Clip(r.entries), maps.Clone(r.live), maps.Clone(r.decided), maps.Clone(r.stopped),
		maps.Clone(r.tables), maps.Clone(r.regions), maps.Clone(r.seals), r.tableAt, r.regionAt, r.sealAt, r.verdicts}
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
		r.tableAt, r.regionAt, r.sealAt, r.verdicts.at = table.ID(at), at, at, at
	}
	r.entries = append(r.entries, e)
	switch e.Op {
	case JobAdded, JobUpdated:
		r.live[e.Name] = e
	case JobDeleted: // what the region has recorded of it stays: where the deletion is taken back, first points stand
		delete(r.live, e.Name)
	case TableAdded, TableDropped:
		r.enterTable(e)
	case RegionAdded, RegionLeaves, RegionRemoved:
		r.regions[crdt.RegionID(e.Name)], r.regionAt = Stage(slices.Index(stageOps[:], e.Op)), e.Generation
	case LogSealed:
		r.enterSeal(e)
	case VerdictEntered:
		r.enterVerdict(e)
	}
}

// Cut returns the registry without the entries from a position on, and without what was recorded of the jobs that they began.
func (r *Registry) Cut(from uint64) *Registry {
	c := New()
	c.decided, c.stopped = maps.Clone(r.decided), maps.Clone(r.stopped)
	for _, e := range r.entries[:from-1] {
		c.Enter(e)
	}
	for _, e := range r.After(from - 1) {
		if e.Op == JobAdded {
			delete(c.decided, e.Generation)
			delete(c.stopped, e.Generation)
		}
	}
	return c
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

// Parted lists the entries that a shard would roll back if its registry were given list.
func (r *Registry) Parted(list []Entry) []Entry {
	epoch, position := r.Last()
	for _, e := range list {
		if e.Position > 0 && e.Position <= position && !r.Holds(e.Epoch, e.Position) && list[len(list)-1].Epoch > epoch {
			return r.After(e.Position - 1)
		}
	}
	return nil
}

// TableID returns the id of the table that the entry is about.
func (e *Entry) TableID() table.ID { return table.ID(e.Generation) }

// Tables lists the live tables by name, each as it was added.
func (r *Registry) Tables() []Entry {
	return lists.Map(slices.Sorted(maps.Keys(r.tables)), func(name string) Entry { return r.tables[name] })
}

// Table returns a live table.
func (r *Registry) Table(name string) (Entry, bool) {
	e, ok := r.tables[name]
	return e, ok
}

// TableAt returns the id of the last entry about a table.
func (r *Registry) TableAt() table.ID { return r.tableAt }

// enterTable applies an entry about a table; the registry must be a clone.
func (r *Registry) enterTable(e Entry) {
	r.tableAt = table.IDOf(e.Epoch, e.Position)
	if e.Op == TableAdded {
		r.tables[e.Name] = e
	} else {
		delete(r.tables, e.Name)
	}
}
