package topic

import (
	"context"
	"encoding/base64"
	"errors"
	"strconv"

	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/catalog"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/job"
)

// maxLastKeys bounds the keys of a partition whose last records are looked for at once: about 40 MB.
const maxLastKeys = 1 << 20

// flatTarget reads a flat topic back.
type flatTarget struct {
	stored.Topic
	ours
	rows     *flatRows
	registry *catalog.Catalog
	own      map[int32]bool // whether the schema of an id is the sink's
}

// Scan implements emit.Target. Consumers of upserts know no ranks, so only the last record of each key counts, whoever has written it.
func (t *flatTarget) Scan(ctx context.Context, after int64, see func(*emit.Held) error) error {
	see = stored.After(after, see)
	var h emit.Held
	read := func(r *log.Record) error {
		if !t.readHeaders(r, &h) {
			return nil
		}
		values, err := t.valuesOf(ctx, r)
		if err != nil {
			return err
		}
		if values != nil {
			h.Sum = stored.Sum(values)
		}
		return see(&h)
	}
	if t.rows.sink.Flat.Upsert {
		return t.LastRecords(ctx, maxLastKeys, read)
	}
	return t.Records(ctx, read)
}

// readHeaders sets all of a version but its Sum, and reports whether the record is one of the job's.
func (t *flatTarget) readHeaders(r *log.Record, h *emit.Held) bool {
	epoch, ours := t.epochOf(r)
	*h = emit.Held{Epoch: epoch, Row: job.Row{Hidden: r.Value == nil}}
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

var errName = errors.New("a malformed name of a row")

// readName reads what appendName writes, and reports whether it is a window and a key of the job.
func (t *flatTarget) readName(text []byte, row *job.Row) bool {
	name, err := base64.RawURLEncoding.AppendDecode(nil, text)
	r := wire.Reader{B: name, Base: errName}
	row.Start = r.Varint()
	row.End = r.Varint()
	if err != nil || r.Failed() || row.Start >= row.End {
		return false
	}
	row.Key = r.B
	row.KeyValues, err = t.spec.Stage.DecodeKey(row.Key)
	return err == nil
}

// valuesOf returns a record's value without its header, or nil if it has another schema than the sink.
func (t *flatTarget) valuesOf(ctx context.Context, r *log.Record) ([]byte, error) {
	mine := t.rows.value.Schema
	id, framed := schema.IDOf(r.Value)
	if mine == nil || !framed {
		return r.Value, nil
	}
	if _, known := t.own[id]; !known {
		if err := lookUp(ctx, t.registry, id); err != nil {
			return nil, err
		}
		theirs, _ := t.registry.Known(id)
		t.own[id] = theirs.Schema != nil && theirs.Schema.Format == mine.Format && theirs.Schema.Types[0].Written() == mine.Types[0].Written()
	}
	if !t.own[id] {
		return nil, nil
	}
	return r.Value[schema.HeaderSize:], nil
}

// Expect implements emit.Target. A row that can't be written equals nothing, and the outlet says why.
func (t *flatTarget) Expect(_ context.Context, rows []job.Row) ([]emit.Expected, error) {
	expected := make([]emit.Expected, len(rows))
	var values []byte
	for i := range rows {
		var err error
		values, err = t.rows.value.Append(values[:0], &rows[i])
		expected[i].Kept = true
		if err == nil {
			expected[i].Sum = stored.Sum(values)
		}
	}
	return expected, nil
}
