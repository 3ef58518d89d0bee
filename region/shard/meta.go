package shard

import (
	"encoding/binary"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// Small values of the store, by the first byte of their names:
//
//	'i'                                       identity: self, members, shard, shards
//	'n' name                                  note
//	'v'                                       format in force, unless it is Unfounded
//	'u'                                       unreachable regions
//	'g' generation                            head of a generation
//	'f' generation                            its job file
//	'A' generation                            the sources that it leaves out
//	'T' generation                            what it remembers of the deletes that it has dropped
//	'E' generation                            which expired events it hides
//	'Q' generation                            that it has been queried
//	'L' generation                            its oldest window, if it keeps rows only for its sinks
//	'C' generation                            how far it has merged its inboxes
//	'k' generation region                     head of an origin
//	'p' generation source                     state of a source
//	'h' generation source count (8)          a mark the source stood at, in its own ring
//	'H' generation region era (8) [count (8)] marks that sources stood at
//	'F' generation stage shard                what a later stage was fed by a shard
//	'd' ..., 'D' ..., 'M' ...                 of region/shard/outbox
//	'r' position (8)                          catalog entry that was copied
//	'm' id                                    catalog entry that was merged
//	'c' generation                            the region has begun without sources
//	'c' generation source                     first point, decided here, and the topic's id
//	't' generation source                     why the source was stopped; see hasCause
//	'W' generation                            from when it is whole
//	'b' ..., 'w' ...                          of region/shard/tables
//	'o' ...                                   of region/shard/ownedlog
//	'e'                                       of region/shard/members
//	'V', 'R' ...                              the latest command of each kind in catalog.Tells
//	's', 'x' ...                              of region/shard/seals
//
// Integers in names are big-endian; window ends have their sign bit inverted.
const (
	nameIdentity   = 'i'
	nameNote       = 'n'
	nameFormat     = 'v'
	nameReach      = 'u'
	nameGeneration = 'g'
	nameFile       = 'f'
	nameAbsence    = 'A'
	nameDropped    = 'T'
	nameHidden     = 'E'
	nameQueried    = 'Q'
	nameOldest     = 'L'
	nameSteps      = 'C'
	nameOrigin     = 'k'
	nameSource     = 'p'
	nameMark       = 'h'
	nameEra        = 'H'
	namePart       = 'F'
	nameEntry      = 'r'
	nameMerged     = 'm'
	nameDecided    = 'c'
	nameStopped    = 't'
	nameWhole      = 'W'
)

func name(kind byte, parts ...[]byte) []byte {
	return keyspace.MetaKey(append([][]byte{{kind}}, parts...)...)
}

func identityKey() []byte { return name(nameIdentity) }

func formatKey() []byte { return name(nameFormat) }

func reachKey() []byte { return name(nameReach) }

func tellKey(k catalog.TellKind) []byte { return keyspace.MetaKey([]byte(k.Record)) }

func headKey(id crdt.GenerationID) []byte { return name(nameGeneration, id[:]) }

func fileKey(id crdt.GenerationID) []byte { return name(nameFile, id[:]) }

func originKey(id crdt.GenerationID, region crdt.RegionID) []byte {
	return name(nameOrigin, id[:], []byte(region))
}

// sourceName returns the name of a source's record, or the prefix of all sources' records for nil.
func sourceName(kind byte, id crdt.GenerationID, s *crdt.Source) []byte {
	b := name(kind, id[:])
	if s != nil {
		b = crdt.AppendSource(b, *s)
	}
	return b
}

func sourceKey(id crdt.GenerationID, s crdt.Source) []byte { return appendSourceKey(nil, id, s) }

var sourcePrefix = name(nameSource)

func appendSourceKey(b []byte, id crdt.GenerationID, s crdt.Source) []byte {
	return crdt.AppendSource(append(append(b, sourcePrefix...), id[:]...), s)
}

func decidedKey(id crdt.GenerationID, s *crdt.Source) []byte { return sourceName(nameDecided, id, s) }

func stoppedKey(id crdt.GenerationID, s *crdt.Source) []byte { return sourceName(nameStopped, id, s) }

func keptKey(id crdt.GenerationID, s crdt.Source, n uint64) []byte {
	return binary.BigEndian.AppendUint64(sourceName(nameMark, id, &s), n)
}

func entryKey(position uint64) []byte {
	return binary.BigEndian.AppendUint64(name(nameEntry), position)
}

func mergedKey(id crdt.GenerationID) []byte { return name(nameMerged, id[:]) }

// generationPrefixes lists the name prefixes of all of a generation's records, except those of the catalog, its dirty rows, parts and eras.
func generationPrefixes(id crdt.GenerationID) [][]byte {
	var list [][]byte
	for _, kind := range [...]byte{nameGeneration, nameFile, nameOrigin, nameSource, nameMark} {
		list = append(list, name(kind, id[:]))
	}
	return list
}

func (c *Config) identity() []byte {
	b := catalog.AppendRegions(wire.AppendBytes([]byte{catalog.RecordVersion}, c.Self), c.Regions)
	return appendUvarint(appendUvarint(b, uint64(c.Shard)), uint64(c.Shards))
}

func (g *Generation) appendHead(b []byte) []byte {
	b = append(wire.AppendBytes(append(b, catalog.RecordVersion), g.Name), g.Meaning[:]...)
	b = catalog.AppendSecret(catalog.AppendPins(b, g.Pinned), g.Pinned, g.Secret)
	b = appendVarint(b, g.Horizon)
	b = appendVarint(appendVarint(b, g.Watermark), g.Partial)
	b = appendUvarint(catalog.AppendRegions(b, g.Excluded), g.Expired)
	return g.outboxes.Append(b)
}

func (g *Generation) readHead(r *catalog.Reader) {
	r.RecordVersion()
	g.Name, g.Meaning, g.Pinned = r.Text(catalog.MaxName), r.Take32(), r.Pins()
	g.Secret = r.Secret(g.Pinned)
	g.Horizon, g.Watermark, g.Partial = r.Varint(), r.Varint(), r.Varint()
	g.Excluded, g.Expired = r.Regions(), r.Uvarint()
	g.outboxes = outbox.ReadSet(r)
}

func (origin *originState) appendHead(b []byte) []byte {
	b = appendUvarint(wire.AppendBool(append(b, catalog.RecordVersion), origin.declared), uint64(origin.copy))
	b = wire.AppendBool(appendUvarint(b, uint64(origin.next)), origin.staged != nil)
	if origin.staged != nil {
		b = appendUvarint(appendUvarint(b, uint64(origin.staged.copy)), uint64(origin.staged.chunks))
	}
	converted := origin.beganEmpty || len(origin.copiedAt) > 0
	if origin.eras.Kept > 0 || converted {
		b = wire.AppendList(wire.AppendNumbers(b, origin.eras.Kept, origin.inEra), origin.eras.Pins, Pin.append)
	}
	if converted {
		b = appendUvarint(origin.copiedAt.AppendTo(wire.AppendBool(b, origin.beganEmpty)), origin.failures)
	}
	return b
}

func (origin *originState) readHead(r *catalog.Reader) {
	r.RecordVersion()
	origin.declared, origin.copy, origin.next = r.Bool(), r.Uint32(), r.Uint32()
	if r.Bool() {
		origin.staged = &staged{r.Uint32(), r.Uint32()}
	}
	if r.Err == nil && len(r.B) > 0 {
		origin.eras.Kept, origin.inEra, origin.eras.Pins = r.Uvarint(), r.Uvarint(), readPins(r)
	}
	if r.Err == nil && len(r.B) > 0 {
		origin.beganEmpty, origin.copiedAt, origin.failures = r.Bool(), r.Offsets(), r.Uvarint()
	}
}

func (st SourceState) append(b []byte) []byte {
	b = wire.AppendBool(catalog.AppendPoint(append(b, catalog.RecordVersion), st.Point), st.First != nil)
	if st.First != nil {
		b = catalog.AppendPoint(b, *st.First)
	}
	if b = appendUvarint(wire.AppendBool(b, st.Idle), st.Kept); st.Expired > 0 || len(st.Pins) > 0 || st.Through != 0 {
		b = appendUvarint(b, st.Expired)
	}
	if len(st.Pins) > 0 || st.Through != 0 {
		b = wire.AppendList(b, st.Pins, Pin.append)
	}
	if st.Through != 0 {
		b = appendVarint(b, st.Through)
	}
	return b
}

func (st *SourceState) read(r *catalog.Reader) {
	r.RecordVersion()
	st.Point = r.Point()
	if r.Bool() {
		p := r.Point()
		st.First = &p
	}
	st.Idle, st.Kept = r.Bool(), r.Uvarint()
	if r.Err == nil && len(r.B) > 0 {
		st.Expired = r.Uvarint()
	}
	if r.Err == nil && len(r.B) > 0 {
		st.Pins = readPins(r)
	}
	if r.Err == nil && len(r.B) > 0 {
		st.Through = r.Varint()
	}
}
