package topic

import (
	"context"
	"encoding/base64"
	"errors"
	"strconv"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/deadletter"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/rows"
)

// maxLastKeys bounds the keys of a partition whose last records are looked for at once: about 40 MB.
const maxLastKeys = 1 << 20

// flatTarget reads a flat topic back.
type flatTarget struct {
	stored.Topic
	ours
	opener  *Opener
	rows    *flatRows          // not registered, so values have no header
	newest  *newestWindows     // of appends
	removed removedRows        // the same
	own     map[schemaUse]bool // whether it is the sink's schema
}

// schemaUse is the id of a schema that keys or values have.
type schemaUse struct {
	part *flatPart
	id   int32
}

// readFlat is Read for a flat topic.
func (k *Opener) readFlat(ctx context.Context, topic stored.Topic, own ours, sink sinks.KafkaSink) (emit.Target, error) {
	rows, err := k.flatRowsOf(ctx, own.spec, sink)
	if errors.Is(err, log.ErrDenied) {
		return nil, stored.Unreadable(err, "allow the nodes to read topic "+sink.Topic)
	}
	if err != nil {
		return nil, err
	}
	if key := &rows.key; key.lacksID() {
		if id := k.Registry.RegisteredID(key.subject, key.Schema); id != 0 {
			key.header = schema.AppendHeader(nil, schema.Avro, id, nil)
		}
	}
	t := &flatTarget{Topic: topic, ours: own, opener: k, rows: rows, own: map[schemaUse]bool{}}
	if rows.topic.MayBeCompacted() && rows.key.Flat != nil && !sink.Flat.Upsert {
		t.newest = newNewestWindows(rows.topic, topic.Memory)
	}
	return t, nil
}

// Close implements emit.Target.
func (t *flatTarget) Close() { t.newest.close() }

// Scan implements emit.Target.
func (t *flatTarget) Scan(ctx context.Context, after int64, see func(*emit.Held) error) error {
	see = stored.After(after, see)
	if t.rows.sink.Flat.Upsert {
		return t.scanUpserts(ctx, see)
	}
	var h emit.Held
	err := t.Records(ctx, func(r *log.Record) error {
		if ours, err := t.read(ctx, r, &h); !ours {
			return err
		}
		t.newest.note(t.rows.key.bodyOf(r.Key), h.End)
		return see(&h)
	})
	if err != nil {
		return err
	}
	return t.findRemoved(ctx) // after the read, during which retention may have removed more
}

// ScanTail implements emit.TailScanner.
func (t *flatTarget) ScanTail(ctx context.Context, from []int64, see func(*emit.Held) error) error {
	var h emit.Held
	return t.RecordsFrom(ctx, from, func(r *log.Record) error {
		if !t.readHeaders(r, &h) {
			return nil
		}
		return see(&h)
	})
}

// findRemoved notes what the retention of a topic of appends has removed.
func (t *flatTarget) findRemoved(ctx context.Context) error {
	found, err := t.Cluster.Describe(ctx, t.Name)
	if err != nil {
		return err
	}
	var h emit.Held
	return t.Trimmed(ctx, func(oldest *log.Record) {
		switch {
		case oldest == nil:
			t.removed.empty(time.Now(), found[t.Name])
		case t.readHeaders(oldest, &h):
			t.removed.trimmed(oldest.Timestamp, h.End)
		default:
			t.removed.trimmed(oldest.Timestamp, crdt.MaxTime)
		}
	})
}

// scanUpserts shows only the last record of each key, whoever has written it, since consumers of upserts know no ranks.
func (t *flatTarget) scanUpserts(ctx context.Context, see func(*emit.Held) error) error {
	finder := newStrayFinder(t.rows, t.opener.Registry, t.Memory)
	defer finder.memory.Release()
	var h emit.Held
	err := t.LastRecords(ctx, maxLastKeys, func(partition int32, r *log.Record) error {
		var row *rows.Row
		ours, err := t.read(ctx, r, &h)
		if ours {
			row = &h.Row
			err = see(&h)
		}
		if err != nil || r.Value == nil || t.rows.key.lacksID() { // only a dry run comes before the outlet has registered
			return err
		}
		return finder.add(ctx, partition, r, row)
	})
	if err != nil {
		return err
	}
	if finder.bytes > maxStrayBytes {
		t.opener.warnLimited(t.Name, "a topic has more stray keys than one repair deletes: repair it again")
	}
	none := len(finder.found) == 0
	finder.memory.Release()
	t.rows.strays.replace(finder.found, t.Memory)
	if none {
		return nil
	}
	// A row that the job has deleted still stands if it has a stray.
	return t.LastRecords(ctx, maxLastKeys, func(_ int32, r *log.Record) error {
		if r.Value != nil || t.rows.strays.of(r.Key) == nil || !t.readHeaders(r, &h) {
			return nil
		}
		h.Hidden, h.Complete = false, true
		return see(&h)
	})
}

// read sets a version, and reports whether the record is one of the job's.
func (t *flatTarget) read(ctx context.Context, r *log.Record, h *emit.Held) (bool, error) {
	if !t.readHeaders(r, h) {
		return false, nil
	}
	key, err := t.sumOf(ctx, &t.rows.key, r.Key)
	if err != nil {
		return false, err
	}
	value, err := t.sumOf(ctx, &t.rows.value, r.Value)
	h.Sum = combined(key, value)
	if t.rows.sink.Flat.Timestamp != nil {
		h.Timestamp = r.Timestamp
	}
	return err == nil, err
}

// readHeaders sets all of a version but its Sum, and reports whether the record is one of the job's.
func (t *flatTarget) readHeaders(r *log.Record, h *emit.Held) bool {
	epoch, ours := t.epochOf(r)
	*h = emit.Held{Epoch: epoch, Row: rows.Row{Hidden: r.Value == nil}}
	var named, ranked bool
	for _, header := range r.Headers {
		switch header.Key {
		case revisionHeader:
			n, err := strconv.ParseUint(string(header.Value), 10, 64)
			h.Revision = n
			ranked = err == nil
		case completeHeader:
			h.Complete = string(header.Value) == "true"
		case nameHeader:
			named = ours && t.readName(header.Value, &h.Row)
		}
	}
	return named && ranked
}

var errName = errors.New("malformed row identifier in a record of the sink's topic, so the record can't be matched to a row of the job: check whether another producer writes to the topic")

// readName reads what appendName writes, and reports whether it is a window and a key of the job.
func (t *flatTarget) readName(text []byte, row *rows.Row) bool {
	name, err := base64.RawURLEncoding.AppendDecode(nil, text)
	r := wire.Reader{B: name, Base: errName}
	row.Start = r.Varint()
	row.End = r.Varint()
	if err != nil || r.Failed() || row.Start >= row.End {
		return false
	}
	return t.rows.namer.Read(row, r.B)
}

// sumOf hashes a record's key or value without its header. It returns 0 if that has another schema than the sink.
func (t *flatTarget) sumOf(ctx context.Context, part *flatPart, b []byte) (uint64, error) {
	id, framed := schema.IDOf(b)
	if !part.hasSchema() || !framed {
		return stored.Sum(b), nil
	}
	use := schemaUse{part, id}
	if _, known := t.own[use]; !known {
		if err := lookUp(ctx, t.opener.Registry, id); err != nil {
			return 0, err
		}
		theirs, _ := t.opener.Registry.Known(id)
		t.own[use] = theirs.Schema != nil && theirs.Schema.Format == schema.Avro && theirs.Schema.Types[0].Written() == part.Schema.Types[0].Written()
	}
	if !t.own[use] {
		return 0, nil
	}
	return stored.Sum(b[schema.HeaderSize:]), nil
}

// combined returns the Sum of a record, which is 0 if that of its key or value is.
func combined(key, value uint64) uint64 {
	if key == 0 || value == 0 {
		return 0
	}
	return max(3*key+value, 1)
}

// Expect implements emit.Target. A row that can't be written equals nothing, and the topic is right to lack it.
func (t *flatTarget) Expect(ctx context.Context, rows []rows.Row) ([]emit.Expected, error) {
	expected := make([]emit.Expected, len(rows))
	var a arena
	for i := range rows {
		key, keyErr := t.rows.key.of(&rows[i], &a)
		value, valueErr := t.rows.value.of(&rows[i], &a)
		if valueErr == nil {
			valueErr = deadletter.CheckSize(ctx, t.opener.cluster, log.Message{Topic: t.rows.sink.Topic, Key: key, Value: value})
		}
		body := key[min(len(t.rows.key.header), len(key)):]
		switch {
		case keyErr == nil && t.rows.sink.Flat.Upsert && t.rows.strays.of(key) != nil:
			expected[i].Kept = true // and it equals nothing, so it is written again
		case keyErr == nil && valueErr == nil:
			removed, mayBeRemoved := t.removed.judge(t.spec.Stage, &rows[i])
			expected[i] = emit.Expected{Sum: combined(stored.Sum(body), stored.Sum(value)), Kept: !removed, MayBeRemoved: mayBeRemoved}
			// Several rows of one window may have the key, and compaction leaves only the last.
			if newest, known := t.newest.of(body); known && rows[i].End <= newest {
				t.newest.excuse(&expected[i])
			}
			if !t.rows.topic.LogAppendTime && !t.rows.topic.SettingsUnknown() {
				expected[i].Timestamp = t.rows.value.Timestamp(&rows[i])
			}
		}
	}
	return expected, nil
}
