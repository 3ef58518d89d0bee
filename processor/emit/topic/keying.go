package topic

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/encode"
)

// keyingHeader tells later writers of a topic its keying, unless that is the default.
const keyingHeader = "keying"

// sampleRecords is about how many records of another writer decide a topic's keying.
const sampleRecords = 1 << 15

// keying says which bytes and which partition a row's key gets. A record replaces another only if both are the same.
type keying struct {
	partitioner string
	style       sinks.JSONStyle
}

var defaultKeying = keying{partitioner: sinks.Murmur2}

// String returns the value of keyingHeader.
func (k keying) String() string { return strings.TrimSuffix(k.partitioner+","+k.style.String(), ",") }

// keyingOf returns the keying of a flat record.
func keyingOf(r *log.Record) (keying, error) {
	text, found := headerOf(r, keyingHeader)
	if !found {
		return defaultKeying, nil
	}
	partitioner, styles, _ := strings.Cut(string(text), ",")
	style, ok := sinks.ParseJSONStyle(styles)
	if !ok || !slices.Contains(sinks.Partitioners, partitioner) {
		return keying{}, fmt.Errorf("%w: this build does not know the partitioner and key format (%.60q) of the rows already in the sink's topic: upgrade the nodes, or name another topic", emit.ErrShape, text)
	}
	return keying{partitioner, style}, nil
}

func headerOf(r *log.Record, name string) ([]byte, bool) {
	h, found := lists.Find(r.Headers, func(h crdt.Header) bool { return h.Key == name })
	return h.Value, found
}

// isKeyedRow reports whether a flat sink of any job has written a record, with a key.
func isKeyedRow(r *log.Record) bool {
	_, ofJob := headerOf(r, "job")
	_, named := headerOf(r, nameHeader)
	return ofJob && named && r.Key != nil
}

// inheritKeying makes rows continue the keys that their topic has. Where a record replaces the earlier ones of its key, that goes
// before the sink's own fields.
func (k *Opener) inheritKeying(ctx context.Context, f *flatRows) error {
	declared := f.keying
	replaces := f.sink.Flat.Upsert || f.topic.MayBeCompacted()
	explicit := f.sink.Flat.Partitioner != "" || declared.style != 0
	if f.key.Flat == nil || !f.sink.Flat.InheritsKeys() || f.sink.ByShard() || (explicit && !replaces) {
		return nil
	}
	found, id, err := k.findKeying(ctx, f)
	switch {
	case errors.Is(err, emit.ErrUnreadable):
		k.warnLimited(f.sink.Topic, "the keys that a topic already has can't be read, so new records may not replace them", "error", phrases.ForLog(k.logger, err))
		found = declared
	case err != nil:
		return fmt.Errorf("read the keys of topic %s: %w", f.sink.Topic, err)
	case explicit && found != declared:
		k.warnLimited(f.sink.Topic, "a topic keeps the keying that it has; another one needs an empty topic", "has", found, "sink", declared)
	}
	f.keying = found
	if found != defaultKeying {
		f.headers = []crdt.Header{{Key: keyingHeader, Value: []byte(found.String())}}
	}
	if f.sink.Flat.KeyFormat == "json" {
		f.key.Flat = f.key.WithStyle(found.style)
	}
	if f.key.Schema != nil && replaces && id != 0 {
		return k.inheritSchema(ctx, f, id)
	}
	return nil
}

// inheritSchema gives keys a schema of the registry, if that has their columns. Its id is a part of their bytes.
func (k *Opener) inheritSchema(ctx context.Context, f *flatRows, id int32) error {
	if k.Registry.RegisteredID(f.key.subject, f.key.Schema) == id { // so rows go on while the registry is down
		return nil
	}
	theirs, err := avroSchemaOf(ctx, k.Registry, id)
	if err != nil {
		return fmt.Errorf("look up the key schema of topic %s: %w", f.sink.Topic, err)
	}
	if theirs == nil {
		return nil
	}
	key, err := f.key.WithSchema(theirs)
	if err == nil && sinks.HasEnum(theirs.Types[0]) && !f.sink.Flat.KeyEncoding.WritesEnums() { // older builds would write other keys
		err = errors.New("it has an enum: give it to the sink as key_avro_schema")
	}
	if err != nil {
		k.warnLimited(f.sink.Topic, "the keys that a topic already has are of another schema, so new records don't replace them", "id", id, "error", phrases.ForLog(k.logger, err))
		return nil
	}
	if f.sink.Flat.KeyEncoding.Schema != "" && theirs.Types[0].Name != f.key.Schema.Types[0].Name {
		k.warnLimited(f.sink.Topic, "a topic keeps the schema that its keys have; key_avro_schema needs an empty topic", "id", id)
	}
	f.key.Flat = key
	f.key.header = schema.AppendHeader(nil, schema.Avro, id, nil)
	return nil
}

// findKeying returns the keying of a topic, and the id of its keys' schema or 0. All shards find the same: the first ones by the same
// sample, and later ones by a record of those.
func (k *Opener) findKeying(ctx context.Context, f *flatRows) (_ keying, id int32, _ error) {
	topic := stored.Topic{Cluster: k.cluster, Name: f.sink.Topic}
	own, err := topic.Recent(ctx, isKeyedRow)
	if err != nil {
		return keying{}, 0, err
	}
	if own != nil {
		found, err := keyingOf(own)
		if id, framed := schema.IDOf(own.Key); framed {
			return found, id, err
		}
		return found, 0, err
	}
	s := newKeySample(f)
	err = topic.FirstRecords(ctx, 1+sampleRecords/int(max(f.topic.Partitions, 1)), s.add)
	return keying{commonest(s.partitioners, f.keying.partitioner), commonest(s.styles, f.keying.style)}, commonest(s.ids, 0), err
}

// keySample counts how many of another writer's records each choice would replace.
type keySample struct {
	rows    *flatRows
	writers []*encode.Flat // by style, if keys are JSON

	partitioners map[string]int
	styles       map[sinks.JSONStyle]int
	ids          map[int32]int
}

func newKeySample(f *flatRows) *keySample {
	s := &keySample{rows: f, partitioners: map[string]int{}, styles: map[sinks.JSONStyle]int{}, ids: map[int32]int{}}
	if f.sink.Flat.KeyFormat == "json" {
		for style := range sinks.JSONStyles {
			s.writers = append(s.writers, f.key.WithStyle(style))
		}
	}
	return s
}

func (s *keySample) add(partition int32, r *log.Record) error {
	if r.Key == nil || r.Value == nil || (s.writers != nil && !s.addStyles(r.Key)) {
		return nil
	}
	if id, framed := schema.IDOf(r.Key); framed {
		s.ids[id]++
	}
	for _, p := range sinks.Partitioners {
		plausible := p != sinks.FirstPartition || p == s.rows.keying.partitioner // a few keys may lie there by chance
		if plausible && partitionOf(p, r.Key, s.rows.topic.Partitions) == partition {
			s.partitioners[p]++
		}
	}
	return nil
}

// addStyles counts the styles that give a key its bytes, and reports whether it has the sink's columns.
func (s *keySample) addStyles(written []byte) bool {
	key, ok := s.rows.key.ReadJSON(written)
	if !ok {
		return false
	}
	space := make([]byte, 0, 2*len(written))
	for style, w := range s.writers {
		if b, err := w.AppendKey(space, key); err == nil && bytes.Equal(b, written) {
			s.styles[sinks.JSONStyle(style)]++
		}
	}
	return true
}

// commonest returns the choice with the highest count. In a tie that is the preferred one, or else the least.
func commonest[T cmp.Ordered](counts map[T]int, preferred T) T {
	for _, choice := range lists.SortedKeys(counts) {
		if counts[choice] > counts[preferred] {
			preferred = choice
		}
	}
	return preferred
}
