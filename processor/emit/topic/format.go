package topic

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/encode"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/schemaregistry"
)

// formatHeader is on rows that are not JSON. A sink's format may change while its job runs, so each row states its own.
const formatHeader = "format"

// formats is what an outlet needs for rows in Avro and Protobuf.
type formats struct {
	rows    map[int]*encode.Rows // by the number of the sink in outlet.ranked
	headers map[int][]byte       // of Confluent's wire format
	shard   string               // what the rows of a later stage call it
}

// register registers the schema of each sink that has one, in the subject TOPIC-value, and gets its id.
func (o *outlet) register(ctx context.Context) error {
	f := &o.formats
	f.rows, f.headers = make(map[int]*encode.Rows), make(map[int][]byte)
	if o.spec.Staged() {
		f.shard = o.spec.ShardName()
	}
	for i, s := range o.ranked {
		if !s.HasSchema() {
			continue
		}
		rows, err := o.opener.rowsOf(o.spec.Stage, s)
		if err != nil {
			return err
		}
		id, err := o.opener.Registry.Register(ctx, subjectOf(s), rows.Schema)
		if err != nil {
			return misfitIfIncompatible(err)
		}
		f.rows[i], f.headers[i] = rows, schema.AppendHeader(nil, rows.Schema.Format, id, []int{0})
	}
	return nil
}

// rowsOf returns the writer of a job's rows to a topic with a schema.
func (k *Opener) rowsOf(stage *plan.Stage, s sinks.KafkaSink) (*encode.Rows, error) {
	if k.Registry == nil {
		return nil, noRegistry(s.Topic, s.Format)
	}
	return encode.NewRows(stage, formatNamed(s.Format.String()))
}

func noRegistry(topic string, format recordformat.Format) error {
	return fmt.Errorf("topic %s is written as %s, which needs a schema registry: add schema_registries to this node's configuration", topic, format)
}

func subjectOf(s sinks.KafkaSink) string { return s.Topic + "-value" }

func misfitIfIncompatible(err error) error {
	if errors.Is(err, schemaregistry.ErrIncompatible) {
		return fmt.Errorf("%w: %w: give the sink another topic", emit.ErrShape, err)
	}
	return err
}

// message makes the record of a row for sink number i. It fails for a value that the schema can't hold.
func (f *formats) message(i int, to sinks.KafkaSink, key []byte, row *rows.Row, headers []crdt.Header) (log.Message, error) {
	value, err := f.rows[i].Append(append(make([]byte, 0, 128), f.headers[i]...), row)
	if err != nil {
		return log.Message{}, err
	}
	if f.shard != "" {
		value = f.rows[i].AppendShard(value, f.shard, row, emit.IsSweep(row))
	}
	return log.Message{Topic: to.Topic, Partition: log.AnyPartition, Key: key, Value: value,
		Headers: append(slices.Clip(headers), crdt.Header{Key: formatHeader, Value: []byte(to.Format.String())})}, nil
}

func formatNamed(name string) schema.Format {
	for _, f := range []schema.Format{schema.Avro, schema.Protobuf} {
		if f.String() == name {
			return f
		}
	}
	return 0
}

// formatOf returns a row's format, zero for JSON.
func formatOf(r *log.Record) schema.Format {
	for _, h := range r.Headers {
		if h.Key == formatHeader {
			return formatNamed(string(h.Value))
		}
	}
	return 0
}
