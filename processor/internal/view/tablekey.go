package view

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/plan"
)

// keyReader reads the fields of a table's primary key from the key of a record.
type keyReader struct {
	view   *View // of the key's fields; in JSON then of the same within Kafka Connect's payload
	row    *decode.Row
	fields []int // the input's, in the same order
	// twins has by field the one of the same name in the record's value, or -1. It gets the key's value if the value lacks it.
	twins  []int
	record log.Record // whose value is the key
}

// TableKeys reads the primary key of a table's rows from the keys of its records.
type TableKeys struct {
	keys       *keyReader // nil if the record's key tells nothing
	framedKeys *keyReader // of Debezium's tombstones whose keys name a schema; else nil
}

// NewTableKeys returns a table's readers. Debezium's may be in JSON whatever the format of its values is.
func NewTableKeys(in *plan.Input, layout decode.Layout) (t TableKeys, err error) {
	encoding := in.KeyEncoding()
	if in.Envelope == plan.Debezium && encoding != nil {
		t.framedKeys, err = newKeyReader(in, encoding, layout)
		if err != nil {
			return t, err
		}
		encoding = nil
	}
	t.keys, err = newKeyReader(in, encoding, layout)
	return t, err
}

// ReadBy makes keys be read by the schema of a note, until it is called with nil. A key is invalid if that schema is.
func (t *TableKeys) ReadBy(note []byte) {
	if t.keys != nil {
		v := cmp.Or(t.framedKeys, t.keys).view
		v.ReadBy(v.NotedSchema(note))
	}
}

// Read puts the fields of an upsert's key into a row, and adds the key's schema to schemas.
func (t *TableKeys) Read(key []byte, to *decode.Row, schemas *crdt.Hash) error {
	return t.keys.read(key, to, schemas)
}

// ReadTombstone reads which row a tombstone of Debezium deletes: compaction may have removed the delete before it. If its key does not
// tell, it fails with ErrNoRow.
func (t *TableKeys) ReadTombstone(key []byte, to *decode.Row, schemas *crdt.Hash) error {
	keys := t.keys
	if _, framed := schema.IDOf(key); t.framedKeys != nil && (framed || t.framedKeys.view.notes.writer != nil) {
		keys = t.framedKeys
	}
	switch err := keys.read(key, to, schemas); {
	case errors.Is(err, decode.ErrNotLookedUp):
		return err
	case err != nil || keys == nil || !keys.complete(to):
		return ErrNoRow
	}
	return nil
}

// newKeyReader returns nil if there is nothing to read. Without an encoding it reads JSON.
func newKeyReader(in *plan.Input, encoding *plan.Encoding, layout decode.Layout) (*keyReader, error) {
	kr := new(keyReader)
	key := &plan.Input{Format: cmp.Or(in.KeyFormat, in.Format), Decimals: in.Decimals, Connect: in.Connect, KeepsDecimals: in.KeepsDecimals,
		Encoding: encoding}
	ofDebezium := in.Envelope == plan.Debezium && (in.Format == recordformat.JSON || plan.HasOwnTimes(in))
	for _, i := range in.FieldsOfKey() {
		f := in.Fields[i]
		if f.Own != 0 || !f.OfKey && !ofDebezium {
			continue
		}
		twin := slices.IndexFunc(in.Fields, func(o plan.Field) bool { return f.OfKey && !o.OfKey && o.Name == f.Name && o.Exact == f.Exact })
		f.OfKey = false
		kr.fields, kr.twins, key.Fields = append(kr.fields, i), append(kr.twins, twin), append(key.Fields, f)
	}
	if kr.fields == nil {
		return nil, nil
	}
	return kr, kr.open(key, in, layout)
}

// open makes the reader decode the keys of an input's records as the values of another input.
func (kr *keyReader) open(key, of *plan.Input, layout decode.Layout) (err error) {
	key.Reading = input.ReadingOfKeys(&of.Reading)
	key.OfDatabase, key.KeyOf = of.OfDatabase, of.Envelope
	if key.Encoding == nil {
		key.Format = recordformat.JSON
		for _, f := range key.Fields {
			f.Name = input.Payload + "." + f.Name
			key.Fields = append(key.Fields, f)
		}
	}
	kr.row = decode.NewRow(len(key.Fields))
	kr.view, err = New(key, crdt.Source{}, decode.Layout{Writers: layout.Writers})
	return err
}

// read puts the fields of a record's key into a row. kr may be nil.
func (kr *keyReader) read(key []byte, to *decode.Row, schemas *crdt.Hash) error {
	if kr == nil || key == nil {
		return nil
	}
	kr.record.Value = key
	var own crdt.Hash
	err := kr.view.See(&kr.record, kr.row, &own)
	if kr.view.input.Encoding != nil {
		*schemas = schemas.Next(own)
	}
	if err != nil {
		return keyError(err)
	}
	for i, f := range kr.fields {
		at := i
		if kr.row.States[i] == decode.Absent && kr.view.input.Encoding == nil {
			at += len(kr.fields)
		}
		if kr.row.States[at] != decode.Absent {
			to.Values[f], to.States[f] = kr.row.Values[at], kr.row.States[at]
		}
		if twin := kr.twins[i]; twin >= 0 && to.States[twin] == decode.Absent {
			to.Values[twin], to.States[twin] = to.Values[f], to.States[f]
		}
	}
	return nil
}

// keyError says that it is the key that can't be read. An unknown schema is no fault of the key.
func keyError(err error) error {
	if errors.Is(err, decode.ErrNotLookedUp) {
		return err
	}
	return fmt.Errorf("decode the record's key (check key_format): %w", err)
}

// complete reports whether a row has a value for each of the key's fields.
func (kr *keyReader) complete(row *decode.Row) bool {
	return !slices.ContainsFunc(kr.fields, func(f int) bool { return row.Values[f].IsNull() || row.Values[f].IsUnusable() })
}
