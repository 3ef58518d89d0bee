package plan

import (
	"slices"

	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/processor/expr"
)

// FieldsOfKey returns all Fields that the input's key reads, also those that it can do without.
func (in *Input) FieldsOfKey() (fields []int) {
	for _, p := range in.Key {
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
	if in.Envelope == Debezium { // of tombstones
		return HasOwnTimes(in) && in.Encoding != nil && in.Encoding.Confluent
	}
	return in.KeyFormat >= recordformat.Avro && slices.ContainsFunc(in.Fields, func(f Field) bool { return f.OfKey })
}

// KeyEncoding returns how the keys of an input that ReadsKeySchemas are written, and nil for any other.
func (in *Input) KeyEncoding() *Encoding {
	switch {
	case !in.ReadsKeySchemas():
		return nil
	case in.Envelope == Debezium:
		return &Encoding{Format: in.Encoding.Format, Confluent: true}
	case in.KeyFormat == recordformat.Avro:
		return &Encoding{Format: schema.Avro, Confluent: true}
	}
	return &Encoding{Format: schema.Protobuf, Confluent: true}
}

// HasOwnTimes reports whether an input is a table whose versions hold from their own times. Under the first rules a version holds from
// the greatest time of its partition so far.
func HasOwnTimes(in *Input) bool { return in.TableRules > 1 && in.Envelope != JobRows }

// TimedByLog reports whether the event time of an input is its log's timestamp.
func TimedByLog(in *Input) bool { return !in.Staged && in.Fields[in.Time.Field].Own == OwnTimestamp }
