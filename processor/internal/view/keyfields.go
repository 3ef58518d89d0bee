package view

import (
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/internal/column"
	"github.com/watershed-db/watershed/processor/plan"
)

// keyFields reads the fields that an input takes from the keys of its records.
type keyFields struct {
	members *keyReader         // nil if none is a member of the key
	whole   column.Conversions // of those that are the whole key
	integer bool
}

// newKeyFields returns nil for an input without such fields.
func newKeyFields(in *plan.Input, layout decode.Layout) (*keyFields, error) {
	if in.Reading.FromKey == nil {
		return nil, nil
	}
	k := &keyFields{integer: in.Reading.IntegerKey}
	members := new(keyReader)
	key := &plan.Input{Format: in.KeyFormat, Decimals: in.Decimals, Connect: true, KeepsDecimals: true, Encoding: plan.FramedEncoding(in.KeyFormat)}
	for i, f := range in.Fields {
		switch name := in.Reading.InKey(f.Name); {
		case name == "":
		case name == plan.WholeKey:
			k.whole = k.whole.WithWholeKey(in, i)
		default:
			f.Name = name
			key.Fields = append(key.Fields, f)
			members.fields = append(members.fields, i)
			members.twins = append(members.twins, -1)
		}
	}
	if key.Fields == nil {
		return k, nil
	}
	k.members = members
	return k, members.open(key, in, layout)
}

// read puts the fields into a row.
func (k *keyFields) read(key []byte, to *decode.Row, schemas *crdt.Hash) error {
	if key == nil {
		return nil
	}
	if k.whole != nil {
		v, _ := textOf(key)
		if k.integer {
			v = bigEndian(key)
		}
		k.whole.Fill(to, v)
	}
	return k.members.read(key, to, schemas)
}

// bigEndian reads a signed integer, as Kafka's serializers write one.
func bigEndian(key []byte) crdt.Value {
	if n := len(key); n != 1 && n != 2 && n != 4 && n != 8 {
		return crdt.Unusable(fmt.Sprintf("a key of %d bytes (an integer has 1, 2, 4 or 8)", n))
	}
	n := int64(int8(key[0]))
	for _, b := range key[1:] {
		n = n<<8 | int64(b)
	}
	return crdt.Int(n)
}

// headersOf returns the last header of each name, as a map. One that is no text is null. Those that differ between a log and its copies
// are left out.
func headersOf(r *log.Record) crdt.Value {
	entries := make(map[string]crdt.Value)
	for _, h := range r.Headers {
		v, state := textOf(h.Value)
		if state == decode.Unusable {
			v = crdt.Null()
		}
		if utf8.ValidString(h.Key) && !strings.HasPrefix(h.Key, crdt.HeaderPrefix) {
			entries[h.Key] = v
		}
	}
	return crdt.MapOf(entries)
}

// complete adds to a row the fields of the record's key, and then its computed time.
func (v *View) complete(r *log.Record, row *decode.Row, schemas *crdt.Hash) error {
	if v.keys != nil && v.Op != "t" { // a truncate has no key
		if err := v.keys.read(r.Key, row, schemas); err != nil {
			return err
		}
		v.times.fill(row)
	}
	if of := v.input.Reading.Time; of != nil {
		t, err := of.Eval(row.Values)
		if err != nil {
			t = crdt.Unusable("no time: " + v.input.SourceMap.Explain(err))
		}
		row.Values[v.input.Time.Field], row.States[v.input.Time.Field] = t, column.StateOf(t)
	}
	return nil
}
