package topic

import (
	"context"
	"errors"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/encode"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/schemaregistry"
)

// The fields that are read back of a row in Avro or Protobuf.
const (
	fieldStart = iota
	fieldEnd
	fieldRevision
	fieldComplete
	fieldRetracted
	fieldShard
	fieldSweep
	fieldRow
)

var heldFields = [][]string{
	fieldStart: {"window_start"}, fieldEnd: {"window_end"}, fieldRevision: {"revision"}, fieldComplete: {"complete"},
	fieldRetracted: {"retracted"}, fieldShard: {"shard"}, fieldSweep: {"sweep"}, fieldRow: {"key", "row"},
}

// binaryRows reads rows back from Avro and Protobuf. It takes a row's key from the record's, which is exact. It compares values by
// their bytes, if they were written with the job's own schema, under whatever id.
type binaryRows struct {
	spec     emit.Spec
	registry *schemaregistry.Catalog
	keys     []string // the members of a record's key
	readers  map[schema.Format]*decode.Binary
	fields   *decode.Row

	own     *encode.Rows // nil if the sink gets JSON now
	written schema.Hash  // of its type
}

func newBinaryRows(spec emit.Spec, registry *schemaregistry.Catalog, keys []string) (_ *binaryRows, err error) {
	b := &binaryRows{spec: spec, registry: registry, keys: keys, readers: map[schema.Format]*decode.Binary{}, fields: decode.NewRow(len(heldFields))}
	for _, format := range []schema.Format{schema.Avro, schema.Protobuf} {
		b.readers[format], err = decode.NewBinary(decode.Schemas{Format: format, Writers: registry}, heldFields)
		if err != nil {
			return nil, err
		}
	}
	if sink := spec.Sinks[0].(sinks.KafkaSink); sink.HasSchema() {
		b.own, err = encode.NewRows(spec.Stage, formatNamed(sink.Format.String()))
		if err != nil {
			return nil, err
		}
		b.written = b.own.Schema.Types[0].Written()
	}
	return b, nil
}

// read reports whether a record is a row with the members of the job's key.
func (b *binaryRows) read(ctx context.Context, format schema.Format, r *log.Record, h *emit.Held) (bool, error) {
	id, framed := schema.IDOf(r.Value)
	if !framed {
		return false, nil
	}
	if err := lookUp(ctx, b.registry, id); err != nil {
		return false, err
	}
	reader := b.readers[format]
	if err := reader.Decode(r.Value, b.fields); err != nil {
		return false, stored.Unreadable(fmt.Errorf("decode the sink's row at offset %d: %w", r.Offset, err), "is this the topic's schema registry?")
	}
	v := b.fields.Values
	stored.Reset(h)
	if !v[fieldEnd].IsNull() {
		h.Start, h.End = v[fieldStart].Int(), v[fieldEnd].Int()
	}
	h.Revision = uint64(v[fieldRevision].Int())
	h.Complete = v[fieldComplete].Bool()
	h.Hidden = v[fieldRetracted].Bool()
	if b.spec.Staged() {
		h.Shard = v[fieldShard].Clone().Text()
	}
	if emit.IsSweep(&h.Row) {
		h.Row = emit.NewSweep(b.spec.Stage, v[fieldSweep].Int(), h.End, h.Revision)
		return true, nil
	}
	if !stored.ReadKey(h, r.Key, b.keys) {
		return false, nil
	}
	if len(b.keys) < len(b.spec.Stage.Key) {
		if v[fieldRow].Kind() != crdt.KindText {
			return false, nil
		}
		stored.AddMember(h, v[fieldRow])
	}
	if b.own != nil && b.own.Schema.Format == format && reader.Written() == b.written {
		_, body := b.own.Schema.TypeOf(r.Value)
		h.Sum = stored.Sum(b.own.Unranked(body, h.Revision, h.Shard))
	}
	return true, nil
}

func lookUp(ctx context.Context, registry *schemaregistry.Catalog, id int32) error {
	if registry == nil {
		return stored.Unreadable(fmt.Errorf("a row in the sink's topic has schema id %d, and this node has no schema registry", id), "add schema_registries to the node's configuration")
	}
	err := registry.LookUp(ctx, id)
	if errors.Is(err, schemaregistry.ErrUnknown) || errors.Is(err, schemaregistry.ErrDenied) {
		return stored.Unreadable(err, "the nodes must be able to read the schemas of the topic's rows")
	}
	return err
}

// expect is safe for concurrent use.
func (b *binaryRows) expect(rows []rows.Row) []emit.Expected {
	expected := make([]emit.Expected, len(rows))
	var body []byte
	for i := range rows {
		var misfit error
		if body, misfit = b.own.Append(body[:0], &rows[i]); misfit == nil {
			expected[i] = emit.Expected{Sum: stored.Sum(b.own.Unranked(body, rows[i].Revision, "")), Kept: true}
		}
	}
	return expected
}
