package topic

import (
	"cmp"
	"context"
	"encoding/base64"
	"encoding/binary"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/deadletter"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/encode"
	"github.com/watershed-db/watershed/processor/rowheader"
	"github.com/watershed-db/watershed/processor/rows"
)

// The headers that flat records have beside those of every row. nameHeader has the row's window, and its name as an
// emit.Namer writes it.
const (
	revisionHeader = rowheader.Revision
	completeHeader = rowheader.Complete
	nameHeader     = rowheader.Row
)

// flatRows makes the records of a flat topic.
type flatRows struct {
	sink       sinks.KafkaSink
	place      int // among the outlet's sinks
	key, value flatPart
	topic      log.Topic // known only if records have keys
	keying     keying
	headers    []crdt.Header // that tell of the keying
	strays     *strays
	namer      *emit.Namer
	moved      []string // the keys whose strays the open transaction deletes
}

// flatPart writes the keys or the values.
type flatPart struct {
	*encode.Flat // nil if records have no key
	subject      string
	header       []byte // of Confluent's wire format, once the schema is registered
}

func (p *flatPart) hasSchema() bool { return p.Flat != nil && p.Schema != nil }

func (p *flatPart) lacksID() bool { return p.hasSchema() && p.header == nil }

// bodyOf returns a record's key or value without its header.
func (p *flatPart) bodyOf(b []byte) []byte {
	if _, framed := schema.IDOf(b); framed && p.hasSchema() {
		return b[schema.HeaderSize:]
	}
	return b
}

// flatRowsOf returns the writer of a flat topic, with the keying that the topic has. It registers no schema.
func (k *Opener) flatRowsOf(ctx context.Context, spec emit.Spec, s sinks.KafkaSink) (*flatRows, error) {
	key, value, err := encode.NewFlat(spec.Stage, s)
	if err != nil {
		return nil, err
	}
	f := &flatRows{
		sink:   s,
		key:    flatPart{Flat: key, subject: cmp.Or(s.Flat.KeyEncoding.Subject, s.Topic+"-key")},
		value:  flatPart{Flat: value, subject: cmp.Or(s.Flat.ValueEncoding.Subject, subjectOf(s))},
		keying: keying{cmp.Or(s.Flat.Partitioner, sinks.Murmur2), s.Flat.KeyEncoding.Style},
		strays: k.straysOf(s.Topic),
		namer:  spec.Namer(s.Flat.Columns),
	}
	if f.unregistered() != nil && k.Registry == nil {
		return nil, noRegistry(s.Topic, recordformat.Avro)
	}
	if key == nil && s.Flat.Timestamp == nil { // no setting of the topic matters
		return f, nil
	}
	found, err := k.cluster.Describe(ctx, s.Topic)
	if err != nil {
		return nil, err
	}
	f.topic = found[s.Topic]
	if f.topic.Partitions == 0 {
		return f, f.topic.Refused
	}
	return f, k.inheritKeying(ctx, f)
}

// unregistered returns the parts whose schemas have no id yet.
func (f *flatRows) unregistered() (parts []*flatPart) {
	for _, p := range []*flatPart{&f.key, &f.value} {
		if p.lacksID() {
			parts = append(parts, p)
		}
	}
	return parts
}

// registerFlat is flatRowsOf for writing.
func (k *Opener) registerFlat(ctx context.Context, spec emit.Spec, s sinks.KafkaSink) (*flatRows, error) {
	f, err := k.flatRowsOf(ctx, spec, s)
	if err != nil {
		return nil, err
	}
	for _, p := range f.unregistered() {
		id, err := k.Registry.Register(ctx, p.subject, p.Schema)
		if err != nil {
			return nil, misfitIfIncompatible(err)
		}
		p.header = schema.AppendHeader(nil, schema.Avro, id, nil)
	}
	return f, nil
}

// fitFlat is Fit for one flat topic.
func (k *Opener) fitFlat(ctx context.Context, spec emit.Spec, s sinks.KafkaSink) error {
	if !sinks.TraitsOf(s).NeedsRegistry {
		return nil
	}
	f, err := k.flatRowsOf(ctx, spec, s)
	if err != nil {
		return err
	}
	for _, p := range f.unregistered() {
		if err := k.Registry.CheckCompatible(ctx, p.subject, p.Schema); err != nil {
			return misfitIfIncompatible(err)
		}
	}
	return nil
}

// arena holds the bytes of many records, so that they share allocations.
type arena []byte

// free returns an empty slice to append to, which then goes to keep.
func (a *arena) free() []byte { return (*a)[len(*a):] }

// keep returns a copy of some bytes. It is never nil, which would turn an empty text into a tombstone or a record without a key.
func (a *arena) keep(b []byte) []byte {
	if len(b) == 0 {
		return []byte{}
	}
	start := len(*a)
	*a = append(*a, b...) // they are there already, unless the arena is full
	return slices.Clip((*a)[start:])
}

// of returns a row's key or value.
func (p *flatPart) of(row *rows.Row, a *arena) ([]byte, error) {
	if p.Flat == nil || p.IsNull(row) {
		return nil, nil
	}
	b, err := p.Append(append(a.free(), p.header...), row)
	if err != nil {
		return nil, err
	}
	return a.keep(b), nil
}

// appendFlat makes the records of rows for a flat topic. A retraction is a tombstone, or nothing where rows are appended.
// A row that does not fit is put aside and retracted, so that nobody takes its earlier version for the current one.
func (o *outlet) appendFlat(ctx context.Context, in *messageBuffer, f *flatRows, rows []rows.Row) []log.Message {
	messages, a := in.messages, &in.flat
	common := append(o.headers(), f.headers...)
	if f.sink.Flat.Upsert && o.spec.Series != nil {
		if series := o.spec.Series(); series != nil {
			common = append(common, crdt.Header{Key: rowheader.Series, Value: series})
		}
	}
	homes, duplicate := o.homes(), o.duplicateHeader(f.sink)
	for i := range rows {
		row := &rows[i]
		if row.IntactIn(f.place) {
			continue
		}
		switch fateOf(f.sink, row) {
		case skipped:
			continue
		case rejected:
			messages = append(messages, f.named(o.reject(f.sink.Topic, row, whyCorrected(row)), row))
			continue
		}
		if row.Hidden && !f.sink.Flat.Upsert {
			o.warnOfRetraction(f.sink)
			continue
		}
		m := log.Message{Topic: f.sink.Topic, Partition: o.partition(f.sink)}
		var keyErr, valueErr error
		m.Key, keyErr = f.key.of(row, a)
		if !row.Hidden {
			m.Value, valueErr = f.value.of(row, a)
			m.Timestamp = max(f.value.Timestamp(row), 0)
			if why := cmp.Or(keyErr, valueErr); why != nil {
				messages = append(messages, o.reject(m.Topic, row, why))
			}
		}
		if keyErr != nil || (valueErr != nil && !f.sink.Flat.Upsert) { // no record can have had this key, or none is taken back
			continue
		}
		f.route(&m)
		if f.sink.Flat.Upsert {
			messages = o.deleteStrays(messages, f, &m)
		}
		first := len(in.headers)
		in.headers = append(append(in.headers, common...),
			crdt.Header{Key: revisionHeader, Value: a.keep(strconv.AppendUint(a.free(), row.Revision, 10))},
			crdt.Header{Key: completeHeader, Value: a.keep(strconv.AppendBool(a.free(), row.Complete && m.Value != nil))},
			crdt.Header{Key: nameHeader, Value: a.keep(f.appendName(a.free(), row))})
		if homes.IsDuplicate(&o.spec, row) {
			in.headers = append(in.headers, duplicate)
		}
		if row.ForMoved {
			in.headers = append(in.headers, crdt.Header{Key: rowheader.Restated, Value: []byte("true")})
		}
		m.Headers = slices.Clip(in.headers[first:])
		messages = o.appendIfFits(ctx, messages, f, row, m)
	}
	return messages
}

// route chooses a record's partition, unless the log does that.
func (f *flatRows) route(m *log.Message) {
	if p := f.keying.partitioner; p == sinks.FirstPartition || (p == sinks.CRC32 && m.Key != nil) {
		m.Partition = partitionOf(p, m.Key, f.topic.Partitions)
	}
}

// appendIfFits appends a row's record. If that is too large for its topic, it puts the row aside and retracts it.
func (o *outlet) appendIfFits(ctx context.Context, messages []log.Message, f *flatRows, row *rows.Row, m log.Message) []log.Message {
	why := deadletter.CheckSize(ctx, o.opener.cluster, m)
	if why == nil {
		return append(messages, m)
	}
	messages = append(messages, o.reject(m.Topic, row, why))
	m.Value = nil
	if !f.sink.Flat.Upsert || deadletter.CheckSize(ctx, o.opener.cluster, m) != nil {
		return messages
	}
	complete := slices.IndexFunc(m.Headers, func(h crdt.Header) bool { return h.Key == completeHeader })
	m.Headers[complete].Value = strconv.AppendBool(nil, false)
	return append(messages, m)
}

func (o *outlet) warnOfRetraction(s sinks.KafkaSink) {
	if o.opener.logged.Due(s.Topic) {
		o.opener.logger.Warn("a row is gone, and a topic with the form append may still have it", "job", o.spec.Stage.Plan.Name, "topic", s.Topic)
	}
}

// appendName appends the value of nameHeader.
func (f *flatRows) appendName(b []byte, row *rows.Row) []byte {
	// The name passes through the room of b, since a buffer of its own would be allocated for each row.
	name := f.namer.Append(binary.AppendVarint(binary.AppendVarint(b[len(b):], row.Start), row.End), row)
	return append(b, base64.RawURLEncoding.AppendEncode(name[len(name):], name)...)
}
