package shard

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// ErrCommand marks bytes that this version can't decode as a command. From outside that is a caller's mistake; in the replicated
// log it is a reason to stop.
var ErrCommand = errors.New("malformed shard command")

// Encode returns a command as it is stored in the log: kind, format (commandFormat), body. An Advance's crdt encoding is
// what follows the first two bytes.
func Encode(c Command) []byte { return c.AppendBody([]byte{byte(kind(c)), commandFormat(c)}) }

// AdvanceCommand returns the command that holds an Advance, given its crdt encoding.
func AdvanceCommand(advance []byte) []byte {
	needs := rules[KindAdvance].format
	if head, err := crdt.DecodeAdvanceHead(advance); err == nil { // else Decode fails too
		needs = commandFormat(&Advance{*head})
	}
	return append([]byte{byte(KindAdvance), needs}, advance...)
}

// KindOf returns the kind of an encoded command, 0 for no bytes.
func KindOf(b []byte) Kind {
	if len(b) < commandHead || blank(Kind(b[0])) == nil || b[1] < rules[b[0]].format || b[1] > Format {
		return 0
	}
	return Kind(b[0])
}

// Decode decodes a command. The result may alias b. It fails with ErrCommand for anything that Encode does not write, and
// also with catalog.ErrNewer if a newer build may have written it.
func Decode(b []byte) (Command, error) {
	if len(b) < commandHead {
		return nil, fmt.Errorf("%w: %d bytes", ErrCommand, len(b))
	}
	if b[1] > Format {
		return nil, fmt.Errorf("%w: %w", ErrCommand, newerFormat(fmt.Sprintf("a command of kind %d", b[0]), uint64(b[1])))
	}
	c := blank(Kind(b[0]))
	if c == nil {
		return nil, fmt.Errorf("%w: kind %d is unknown", ErrCommand, b[0])
	}
	r := readerOf(b[commandHead:])
	c.ReadBody(r)
	if err := r.Done(); err != nil {
		return nil, fmt.Errorf("decode a shard command of kind %d: %w", b[0], err)
	}
	if want := commandFormat(c); b[1] != want {
		return nil, fmt.Errorf("%w: its header is inconsistent: a command of kind %d is marked as storage format %d, but its contents have format %d. The command is corrupt, and is not applied. If this repeats, report a bug", ErrCommand, b[0], b[1], want)
	}
	return c, nil
}

func (c *AddGeneration) AppendBody(b []byte) []byte {
	b = wire.AppendBytes(append(b, c.ID[:]...), c.Name)
	b = append(wire.AppendBytes(b, c.File), c.Meaning[:]...)
	return catalog.AppendSecret(catalog.AppendPins(b, c.Pinned), c.Pinned, c.Secret)
}

func (c *AddGeneration) ReadBody(r *catalog.Reader) {
	c.ID, c.Name, c.File = r.Take16(), r.Text(catalog.MaxName), r.Bytes(catalog.MaxFile)
	c.Meaning, c.Pinned = r.Take32(), r.Pins()
	c.Secret = r.Secret(c.Pinned)
}

func (c *UpdateGeneration) AppendBody(b []byte) []byte {
	b = append(wire.AppendBytes(append(b, c.ID[:]...), c.File), c.Meaning[:]...)
	if c.FixedEpoch || c.Edition {
		b = wire.AppendBool(b, c.FixedEpoch)
	}
	if c.Edition {
		b = wire.AppendBytes(b, job.Edition)
	}
	return b
}

func (c *UpdateGeneration) ReadBody(r *catalog.Reader) {
	c.ID, c.File, c.Meaning = r.Take16(), r.Bytes(catalog.MaxFile), r.Take32()
	if r.Err != nil || len(r.B) == 0 {
		return
	}
	c.FixedEpoch = r.Bool()
	if len(r.B) > 0 {
		c.Edition = true
		if name := r.Text(catalog.MaxName); name != job.Edition {
			r.Fail("unknown edition %q", name)
		}
	} else if !c.FixedEpoch {
		r.Fail("a generation without a fixed epoch has the field for one")
	}
}

func (c *DropGeneration) AppendBody(b []byte) []byte { return append(b, c.ID[:]...) }

func (c *DropGeneration) ReadBody(r *catalog.Reader) { c.ID = r.Take16() }

func (c *AddSources) AppendBody(b []byte) []byte {
	b = wire.AppendBytes(append(b, c.Generation[:]...), c.Origin)
	return catalog.AppendSourcePoints(b, c.Sources)
}

func (c *AddSources) ReadBody(r *catalog.Reader) {
	c.Generation, c.Origin, c.Sources = r.Take16(), r.Region(), r.SourcePoints()
}

func (c *Horizon) AppendBody(b []byte) []byte {
	return appendVarint(append(b, c.Generation[:]...), c.H)
}

func (c *Horizon) ReadBody(r *catalog.Reader) { c.Generation, c.H = r.Take16(), r.Varint() }

func (c *Idle) AppendBody(b []byte) []byte {
	if b = wire.AppendBool(appendSourceMarks(append(b, c.Generation[:]...), c.Sources), c.Idle); c.Through != 0 {
		b = appendVarint(b, c.Through)
	}
	return b
}

func (c *Idle) ReadBody(r *catalog.Reader) {
	c.Generation, c.Sources, c.Idle = r.Take16(), readSourceMarks(r), r.Bool()
	if r.Err != nil || len(r.B) == 0 {
		return
	}
	c.Through = r.Varint()
	if !c.Idle || c.Through <= 0 {
		r.Fail("sources that are not idle, or are so through %d", c.Through)
	}
}

func (c *Reach) AppendBody(b []byte) []byte {
	return wire.AppendList(catalog.AppendRegions(b, c.Unreachable), c.Excluded, func(x Exclusion, b []byte) []byte {
		return catalog.AppendRegions(append(b, x.Generation[:]...), x.Regions)
	})
}

func (c *Reach) ReadBody(r *catalog.Reader) {
	c.Unreachable = r.Regions()
	c.Excluded = wire.List(&r.Reader, catalog.MaxSources, func() Exclusion { return Exclusion{r.Take16(), r.Regions()} },
		func(a, b Exclusion) int { return bytes.Compare(a.Generation[:], b.Generation[:]) })
}

func (c *StagingBegin) AppendBody(b []byte) []byte {
	return wire.AppendBytes(append(b, c.Generation[:]...), c.Origin)
}

func (c *StagingBegin) ReadBody(r *catalog.Reader) { c.Generation, c.Origin = r.Take16(), r.Region() }

func (c *StagingChunk) AppendBody(b []byte) []byte {
	b = appendUvarint(appendUvarint(b, uint64(c.Copy)), uint64(c.Number))
	return (&crdt.Advance{Generation: c.Generation, Origin: c.Origin, Deltas: c.Deltas}).AppendTo(b)
}

func (c *StagingChunk) ReadBody(r *catalog.Reader) {
	c.Copy, c.Number = r.Uint32(), r.Uint32()
	a, err := crdt.DecodeAdvance(r.Rest())
	r.Check(err)
	if r.Err != nil {
		return
	}
	if len(a.Ranges) > 0 {
		r.Fail("a chunk that moves points")
	}
	c.Generation, c.Origin, c.Deltas = a.Generation, a.Origin, a.Deltas
}

func (c *StagingAbandon) AppendBody(b []byte) []byte {
	return appendUvarint(wire.AppendBytes(append(b, c.Generation[:]...), c.Origin), uint64(c.Copy))
}

func (c *StagingAbandon) ReadBody(r *catalog.Reader) {
	c.Generation, c.Origin, c.Copy = r.Take16(), r.Region(), r.Uint32()
}

func (c *Install) AppendBody(b []byte) []byte {
	counts := uint64(c.Failures)<<32 | uint64(c.Chunks)
	b = appendSourceMarks(appendUvarint(b, counts), c.Confirmed)
	return c.AppendTo(b)
}

func (c *Install) ReadBody(r *catalog.Reader) {
	counts := r.Uvarint()
	c.Failures, c.Chunks, c.Confirmed = uint32(counts>>32), uint32(counts), readSourceMarks(r)
	x, err := crdt.DecodeInstall(r.Rest())
	if r.Check(err); err == nil {
		c.Install = *x
	}
}

func (c *CatalogCopy) AppendBody(b []byte) []byte {
	return wire.AppendList(b, c.Entries, catalog.Entry.AppendTo)
}

func (c *CatalogCopy) ReadBody(r *catalog.Reader) {
	c.Entries = wire.List(&r.Reader, catalog.MaxSources, r.Entry, nil)
}

func (c *SourcesDecided) AppendBody(b []byte) []byte {
	return wire.AppendList(append(b, c.Generation[:]...), c.Sources, func(d catalog.Decided, b []byte) []byte {
		return d.AppendTo(crdt.AppendSource(b, d.Source))
	})
}

func (c *SourcesDecided) ReadBody(r *catalog.Reader) {
	c.Generation = r.Take16()
	c.Sources = wire.List(&r.Reader, catalog.MaxSources, func() (d catalog.Decided) {
		d.Source = r.Source()
		d.Read(r)
		return d
	}, func(a, b catalog.Decided) int { return a.Compare(b.Source) })
}

func (c *SourceStopped) AppendBody(b []byte) []byte {
	b = wire.AppendBytes(crdt.AppendSource(append(b, c.Generation[:]...), c.Source), c.Reason)
	if c.Cause == "" {
		return b
	}
	return wire.AppendBytes(b, c.Cause)
}

func (c *SourceStopped) ReadBody(r *catalog.Reader) {
	c.Generation, c.Source, c.Reason = r.Take16(), r.Source(), r.Text(MaxReason)
	if len(r.B) == 0 {
		return
	}
	c.Cause = r.Text(MaxCause)
	if c.Cause == "" {
		r.Fail("the cause of a stopped source is empty")
	}
}

func (c *SourceResumed) AppendBody(b []byte) []byte {
	return crdt.AppendSource(append(b, c.Generation[:]...), c.Source)
}

func (c *SourceResumed) ReadBody(r *catalog.Reader) { c.Generation, c.Source = r.Take16(), r.Source() }

func (c *Check) AppendBody(b []byte) []byte { return append(appendUvarint(b, c.Index), c.Chain[:]...) }

func (c *Check) ReadBody(r *catalog.Reader) { c.Index, c.Chain = r.Uvarint(), r.Take16() }
