package topic

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/deadletter"
	"github.com/watershed-db/watershed/processor/emit"
)

// This file copies a row from one region's topic to another's. The value stays as it was written, perhaps by an earlier generation. Keys,
// partitions and the ids of schemas belong to a topic and its registry, so they are made anew.

// portable is a record as emit.Held.Record has it. Its encoding crosses regions.
type portable struct {
	timestamp int64
	format    schema.Format // 0 if the value has no schema
	schema    string
	value     []byte // after the schema's id
}

func (p *portable) append(b []byte) []byte {
	b = append(binary.AppendVarint(b, p.timestamp), byte(p.format))
	return append(wire.AppendBytes(b, p.schema), p.value...)
}

var errPortable = errors.New("another region has sent a row of its topic that can't be decoded")

func parsePortable(b []byte) (portable, error) {
	r := wire.Reader{B: b, Base: errPortable}
	p := portable{timestamp: r.Varint(), format: schema.Format(r.Byte()), schema: string(r.Bytes(math.MaxInt32))}
	p.value = r.B
	return p, r.Err
}

// withRecord calls see with a version and its Record. framed says that the value may begin with the id of a schema.
func (k *Opener) withRecord(ctx context.Context, r *log.Record, framed bool, h emit.Held, see func(*emit.Held) error) error {
	if h.Hidden || emit.IsSweep(&h.Row) {
		return see(&h)
	}
	p := portable{timestamp: r.Timestamp, value: r.Value}
	if id, hasID := schema.IDOf(r.Value); framed && hasID {
		if err := lookUp(ctx, k.Registry, id); err != nil {
			return err
		}
		known, _ := k.Registry.Known(id)
		if known.Schema == nil {
			return fmt.Errorf("a row in the sink's topic has schema %d, which %s", id, known.Refusal)
		}
		files := known.Schema.Files
		p.format, p.schema, p.value = known.Schema.Format, files[len(files)-1].Text, r.Value[schema.HeaderSize:]
	}
	h.Record = p.append(nil)
	return see(&h)
}

// ScanRecords implements emit.RecordScanner.
func (t *flatTarget) ScanRecords(ctx context.Context, see func(*emit.Held) error) error {
	var h emit.Held
	return t.Records(ctx, func(r *log.Record) error {
		if !t.readHeaders(r, &h) {
			return nil
		}
		return t.opener.withRecord(ctx, r, t.rows.value.hasSchema(), h, see)
	})
}

// ScanRecords implements emit.RecordScanner.
func (t *target) ScanRecords(ctx context.Context, see func(*emit.Held) error) error {
	return t.scan(ctx, func(r *log.Record, h *emit.Held) error {
		if emit.IsSweep(&h.Row) {
			return nil
		}
		return t.opener.withRecord(ctx, r, formatOf(r) != 0, *h, see)
	})
}

// Copy implements emit.Copier. The region that has written a row is its home, or knows that, so each copy is marked as a duplicate.
func (o *outlet) Copy(ctx context.Context, place int, rows []emit.Held) error {
	if err := o.watch.begin(); err != nil {
		return err
	}
	sink := o.sinks[place]
	f, isFlat := lists.Find(o.flat, func(f *flatRows) bool { return f.place == place })
	messages := make([]log.Message, len(rows))
	var keys arena
	for i := range rows {
		h, m := &rows[i], &messages[i]
		p, err := parsePortable(h.Record)
		if err != nil {
			return err
		}
		*m = log.Message{Topic: sink.Topic, Partition: o.partition(sink), Headers: o.headersUnder(h.Epoch)}
		if isFlat {
			err = o.copyFlat(ctx, f, h, p, m, &keys)
		} else {
			err = o.copyRanked(ctx, subjectOf(sink), h, p, m)
		}
		if err != nil {
			return err
		}
		m.Headers = append(m.Headers, o.duplicateHeader(sink))
		if err := deadletter.CheckSize(ctx, o.opener.cluster, *m); err != nil {
			return err
		}
	}
	return o.t.Write(ctx, messages)
}

func (o *outlet) copyFlat(ctx context.Context, f *flatRows, h *emit.Held, p portable, m *log.Message, keys *arena) (err error) {
	m.Key, err = f.key.of(&h.Row, keys)
	if err != nil {
		return err
	}
	f.route(m)
	if f.sink.Flat.Timestamp != nil {
		m.Timestamp = p.timestamp
	}
	m.Headers = append(append(m.Headers, f.headers...),
		crdt.Header{Key: revisionHeader, Value: strconv.AppendUint(nil, h.Revision, 10)},
		crdt.Header{Key: completeHeader, Value: strconv.AppendBool(nil, h.Complete)},
		crdt.Header{Key: nameHeader, Value: f.appendName(nil, &h.Row)})
	m.Value, err = o.valueOf(ctx, f.value.subject, p)
	return err
}

func (o *outlet) copyRanked(ctx context.Context, subject string, h *emit.Held, p portable, m *log.Message) (err error) {
	key := h.KeyValues
	if o.keyMembers > 0 {
		key = key[:o.keyMembers]
	}
	m.Key = o.spec.AppendKey(nil, key)
	if p.format != 0 {
		m.Headers = append(m.Headers, crdt.Header{Key: formatHeader, Value: []byte(p.format.String())})
	}
	m.Value, err = o.valueOf(ctx, subject, p)
	return err
}

// valueOf returns a record's value, with the id that its schema has in this region.
func (o *outlet) valueOf(ctx context.Context, subject string, p portable) ([]byte, error) {
	if p.format == 0 {
		return p.value, nil
	}
	if o.opener.Registry == nil {
		return nil, fmt.Errorf("a row of another region's topic is written as %s, which needs a schema registry: add schema_registries to this node's configuration", p.format)
	}
	id, err := o.opener.Registry.Register(ctx, subject, &schema.Schema{Format: p.format, Files: []schema.File{{Text: p.schema}}})
	if err != nil {
		return nil, err
	}
	return append(schema.AppendHeader(nil, schema.Avro, id, nil), p.value...), nil // Protobuf's indexes are part of the value
}
