package plan

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/processor/expr"
)

// The envelopes of a job file that make a table of plain records. They wrap nothing, so such an Input has NoEnvelope.
const (
	PlainEnvelope     = "plain"     // of a row's versions in one partition, the log's order wins
	VersionedEnvelope = "versioned" // see Input.VersionsByTime
)

// IsPlainTable reports whether each record of the input is a new version of the row with its key. Such a table has no deletes, so a
// record that Where rejects is left out.
func (in *Input) IsPlainTable() bool { return in.Table && in.Envelope == NoEnvelope }

// Truncates reports whether the input is a table that applies its database's TRUNCATE.
func (in *Input) Truncates() bool { return in.Table && in.KeepsPositions }

// HasSweeps reports whether one record of the input may delete rows on all shards.
func (in *Input) HasSweeps() bool { return in.FollowsSweeps || in.Truncates() }

// FieldsOfKey returns all Fields that the input's key reads, also those that it can do without.
func (in *Input) FieldsOfKey() (fields []int) { return slotsOf(in.Key) }

// slotsOf returns the slots of the fields that some expressions read, in order.
func slotsOf(programs []*expr.Program) (fields []int) {
	for _, p := range programs {
		if f, ok := p.Bare(); ok {
			fields = append(fields, f)
		}
		for _, f := range expr.Tree(p).Fields() {
			fields = append(fields, f.Slot)
		}
	}
	slices.Sort(fields)
	return slices.Compact(fields)
}

// ReadsKeySchemas reports whether the input reads keys that name their schemas.
func (in *Input) ReadsKeySchemas() bool {
	return (in.Reading.FromKey != nil && in.KeyFormat >= recordformat.Avro) || in.hasFramedPrimaryKey()
}

func (in *Input) hasFramedPrimaryKey() bool {
	if in.Envelope == Debezium { // of tombstones
		return HasOwnTimes(in) && in.Encoding != nil && in.Encoding.Confluent
	}
	return in.KeyFormat >= recordformat.Avro && slices.ContainsFunc(in.Fields, func(f Field) bool { return f.OfKey })
}

// KeyEncoding returns how the keys of a table are written if they name their schemas, and else nil.
func (in *Input) KeyEncoding() *Encoding {
	switch {
	case !in.hasFramedPrimaryKey():
		return nil
	case in.Envelope == Debezium:
		return FramedEncoding(in.Format)
	}
	return FramedEncoding(in.KeyFormat)
}

// FramedEncoding returns the Encoding of Avro or Protobuf in Confluent's wire format, and nil for other formats.
func FramedEncoding(f recordformat.Format) *Encoding {
	switch f {
	case recordformat.Avro:
		return &Encoding{Format: schema.Avro, Confluent: true}
	case recordformat.Protobuf:
		return &Encoding{Format: schema.Protobuf, Confluent: true}
	}
	return nil
}

// HasOwnTimes reports whether an input is a table whose versions hold from their own times.
func HasOwnTimes(in *Input) bool { return in.Table && !in.PartitionTimes && in.Envelope != JobRows }

// TimedByLog reports whether the event time of an input is its log's timestamp.
func TimedByLog(in *Input) bool { return !in.Staged && in.Fields[in.Time.Field].Own == OwnTimestamp }

// fieldsOf returns the Fields that one of the input's expressions reads.
func (in *Input) fieldsOf(p *expr.Program) []Field {
	return lists.Map(slotsOf([]*expr.Program{p}), func(slot int) Field { return in.Fields[slot] })
}

// isTime reports whether a field is the one with the event time, in any of the forms in which expressions read it.
func (in *Input) isTime(f Field) bool {
	return strings.TrimPrefix(f.Name, TimePrefix) == strings.TrimPrefix(in.Fields[in.Time.Field].Name, TimePrefix)
}
