package topic

import (
	"context"
	"encoding/hex"
	"strconv"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/rowheader"
	"github.com/watershed-db/watershed/processor/rows"
)

// target reads a topic back. A row that retention has removed counts as missing, since nothing tells it from one that was never sent.
type target struct {
	stored.Topic
	ours
	opener *Opener
	sink   sinks.KafkaSink
	keys   []string // the members of a record's key
	json   *stored.JSON
	binary *binaryRows
	newest *newestWindows
}

// Read implements emit.Readable.
func (k *Opener) Read(ctx context.Context, spec emit.Spec) (emit.Target, error) {
	sink := spec.Sinks[0].(sinks.KafkaSink)
	id, _ := spec.Named()
	topic := stored.Topic{Cluster: k.cluster, Name: sink.Topic, Memory: spec.Memory}
	own := ours{spec, hex.EncodeToString(id[:])}
	if sink.Flat != nil {
		return k.readFlat(ctx, topic, own, sink)
	}
	t := &target{Topic: topic, ours: own, opener: k, sink: sink, keys: spec.Stage.Key, json: stored.NewJSON(spec)}
	if spec.Selects() && len(t.keys) > 1 {
		t.keys = t.keys[:len(t.keys)-1]
	}
	found, err := k.cluster.Describe(ctx, sink.Topic)
	if err != nil {
		return nil, err
	}
	if found[sink.Topic].MayBeCompacted() {
		t.newest = newNewestWindows(found[sink.Topic], spec.Memory)
	}
	t.binary, err = newBinaryRows(spec, k.Registry, t.keys)
	if err != nil {
		return nil, err
	}
	return t, nil
}

// Close implements emit.Target.
func (t *target) Close() { t.newest.close() }

// Scan implements emit.Target.
func (t *target) Scan(ctx context.Context, after int64, see func(*emit.Held) error) error {
	see = stored.After(after, see)
	return t.scan(ctx, func(_ *log.Record, h *emit.Held) error { return see(h) })
}

// scan calls see with each record of the generation, and the version or sweep that it has.
func (t *target) scan(ctx context.Context, see func(*log.Record, *emit.Held) error) error {
	return t.Records(ctx, func(r *log.Record) (err error) {
		epoch, ours := t.epochOf(r)
		if !ours {
			return nil
		}
		h := &t.json.Held
		if format := formatOf(r); format != 0 {
			ours, err = t.binary.read(ctx, format, r, h)
		} else {
			ours = t.json.Read(r.Value)
		}
		if !ours {
			return err
		}
		if emit.IsSweep(&h.Row) && !t.spec.Staged() { // it voids only the rows of a topic that is gone
			return nil
		}
		h.Epoch = epoch
		if !h.Global() && !h.Hidden {
			t.newest.note(r.Key, h.End)
		}
		return see(r, h)
	})
}

// ours tells a generation's records from the others in its topic.
type ours struct {
	spec       emit.Spec
	generation string // as the header has it
}

// epochOf returns a record's epoch, if its headers name the job and the generation.
func (t *ours) epochOf(r *log.Record) (epoch uint64, ours bool) {
	var ofJob, ofGeneration bool
	for _, h := range r.Headers {
		switch h.Key {
		case rowheader.Job:
			ofJob = string(h.Value) == t.spec.Stage.Plan.Name
		case rowheader.Generation:
			ofGeneration = string(h.Value) == t.generation
		case rowheader.Epoch:
			n, err := strconv.ParseUint(string(h.Value), 10, 64)
			epoch, ours = n, err == nil
		}
	}
	return epoch, ours && ofJob && ofGeneration
}

// Expect implements emit.Target.
func (t *target) Expect(_ context.Context, rows []rows.Row) (expected []emit.Expected, err error) {
	if t.sink.HasSchema() {
		expected = t.binary.expect(rows)
	} else {
		expected = stored.ExpectJSON(t.spec.Stage, rows)
	}
	var key []byte
	for i := 0; i < len(expected) && t.newest != nil; i++ {
		key = t.spec.AppendKey(key[:0], rows[i].KeyValues[:len(t.keys)])
		if end, known := t.newest.of(key); known && rows[i].End < end {
			t.newest.excuse(&expected[i])
		}
	}
	return expected, nil
}
