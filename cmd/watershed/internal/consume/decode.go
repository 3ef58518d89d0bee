package consume

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/schemaregistry"
)

// maxUnknown bounds the ids that a Decoder remembers as unknown.
const maxUnknown = 10_000

// Decoder turns Avro and Protobuf into JSON.
type Decoder struct {
	Registry *schemaregistry.Catalog // nil without one
	// Type is that of values without a header, or nil. Format is its format; without a Type it becomes that of the latest record.
	Type   *schema.Type
	Format schema.Format

	unknown map[int32]error
}

// Undecodable says why some bytes are not what their schema describes. Any other error of a Decoder says nothing about them.
type Undecodable struct{ error }

// Value decodes a record's value. It returns nil if no schema applies.
func (d *Decoder) Value(ctx context.Context, b []byte) (json.RawMessage, error) {
	if _, framed := schema.IDOf(b); d.Type == nil || framed && d.Registry != nil {
		return d.framed(ctx, b)
	}
	text, err := decode.ToJSON(d.Format, d.Type, b)
	if err != nil {
		return nil, Undecodable{fmt.Errorf("the record is not a valid %s: %w", d.Type, err)}
	}
	return text, nil
}

// framed decodes what is in Confluent's wire format. It returns nil for anything else.
func (d *Decoder) framed(ctx context.Context, b []byte) (json.RawMessage, error) {
	id, framed := schema.IDOf(b)
	if !framed {
		return nil, nil
	}
	s, err := d.lookUp(ctx, id)
	if err != nil {
		return nil, err
	}
	if s == nil { // a JSON Schema
		if compact := new(bytes.Buffer); json.Compact(compact, b[schema.HeaderSize:]) == nil {
			return compact.Bytes(), nil
		}
		return nil, Undecodable{fmt.Errorf("schema %d is a JSON Schema, and the record is not valid JSON", id)}
	}
	t, written, body := s.TypesOf(b)
	switch {
	case t == nil || t.Kind == schema.Map && s.Format == schema.Protobuf:
		t = written
	case written != nil && written != t:
		return nil, Undecodable{fmt.Errorf("the record's Protobuf message type is ambiguous: the message index in its header can mean %s or %s of schema %d, depending on which Kafka client wrote it. The record is printed without decoding", written, t, id)}
	}
	if t == nil {
		return nil, Undecodable{fmt.Errorf("can't decode the record: its message index refers to a Protobuf message that schema %d does not have; check the producer's serializer", id)}
	}
	text, err := decode.ToJSON(s.Format, t, body)
	if err != nil {
		return nil, Undecodable{fmt.Errorf("schema %d: %w", id, err)}
	}
	if d.Type == nil {
		d.Format = s.Format
	}
	return text, nil
}

func (d *Decoder) lookUp(ctx context.Context, id int32) (*schema.Schema, error) {
	if d.Registry == nil {
		return nil, Undecodable{fmt.Errorf("the record seems to use schema %d: give --schema-registry URL", id)}
	}
	if err := d.unknown[id]; err != nil {
		return nil, err
	}
	err := d.Registry.LookUp(ctx, id)
	if errors.Is(err, schemaregistry.ErrUnknown) { // a key that is a binary number begins with a zero too
		if d.unknown == nil || len(d.unknown) == maxUnknown {
			d.unknown = make(map[int32]error)
		}
		d.unknown[id] = Undecodable{fmt.Errorf("the record seems to use schema %d, but %w", id, schemaregistry.ErrUnknown)}
		return nil, d.unknown[id]
	}
	if err != nil {
		return nil, fmt.Errorf("look up schema %d: %w", id, err)
	}
	r, _ := d.Registry.Known(id)
	return r.Schema, nil
}

// plain returns bytes that have no schema as one line of JSON: an object or an array as it is, any other text as a string, and
// anything else in base64. So a text that is a number stays a string, whatever its digits.
func plain(b []byte) json.RawMessage {
	trimmed := bytes.TrimSpace(b)
	var compact bytes.Buffer
	switch {
	case b == nil:
		return []byte("null")
	case !utf8.Valid(b) || bytes.IndexByte(b, 0) >= 0:
		return inBase64(b)
	case len(trimmed) > 0 && (trimmed[0] == '{' || trimmed[0] == '[') && json.Compact(&compact, b) == nil:
		return compact.Bytes()
	}
	return crdt.AppendQuoted(nil, string(b))
}

func inBase64(b []byte) json.RawMessage {
	return append(base64.StdEncoding.AppendEncode([]byte(`{"base64":"`), b), `"}`...)
}

// appendEscaped appends a line of JSON, with escapes for the characters that a terminal would obey or not show.
func appendEscaped(b []byte, text json.RawMessage) []byte {
	for _, r := range string(text) {
		if unicode.IsPrint(r) && r != utf8.RuneError {
			b = utf8.AppendRune(b, r)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, r) {
			b = fmt.Appendf(b, `\u%04x`, unit)
		}
	}
	return b
}
