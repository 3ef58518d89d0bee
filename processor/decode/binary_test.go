package decode

import (
	"encoding/base64"
	"errors"
	"fmt"
	"strings"
	"testing"

	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protodesc"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/schema"
	"github.com/watershed-db/watershed/processor/encode"
)

type knownIDs map[int32]schema.Registered

func (k knownIDs) Known(id int32) (schema.Registered, bool) {
	r, ok := k[id]
	return r, ok
}

// schemaOf parses the fields of a record R of Avro, or of a message R of Protobuf.
func schemaOf(t testing.TB, fields string) *schema.Schema {
	t.Helper()
	format, text := schema.Avro, `{"type":"record","name":"R","fields":[`+fields+`]}`
	if !strings.HasPrefix(fields, "{") {
		format, text = schema.Protobuf, `syntax = "proto3"; import "google/protobuf/timestamp.proto"; import "google/protobuf/wrappers.proto"; `+knownImports+`message R {`+fields+`}`
	}
	s, err := schema.Parse(format, []schema.File{{Name: "r.proto", Text: text}})
	if err != nil {
		t.Fatal(err)
	}
	return s
}

// written returns the record that the libraries make of a JSON object.
func written(t testing.TB, s *schema.Schema, header []byte, object string) []byte {
	t.Helper()
	convert, err := encode.FromJSON(s, s.Types[0])
	if err == nil {
		header, err = convert(append([]byte{}, header...), []byte(object))
	}
	if err != nil {
		t.Fatalf("%s: %v", object, err)
	}
	return header
}

// binaryOf returns a decoder of paths such as a.b and list..sku, and its row.
func binaryOf(t testing.TB, s Schemas, wanted string) (*Binary, *Row) {
	t.Helper()
	paths, row := rowOf(wanted)
	d, err := NewBinary(s, paths)
	if err != nil {
		t.Fatal(err)
	}
	return d, row
}

func rowOf(wanted string) (paths [][]string, _ *Row) {
	var items []int
	for i, name := range strings.Fields(wanted) {
		if paths = append(paths, strings.Split(name, ".")); strings.Contains(name+".", "..") {
			items = append(items, i)
		}
	}
	row := NewRow(len(paths))
	row.Items.Slots = items
	return paths, row
}

// told returns the values of a row, then those of each element, or the error.
func told(d Decoder, row *Row, record []byte) string {
	row.Items.Clear()
	if err := d.Decode(record, row); err != nil {
		return strings.TrimPrefix(err.Error(), "malformed record: ")
	}
	one := func(i int) string {
		if v := row.Values[i]; row.States[i] == Present || row.States[i] == Instant || row.States[i] >= Days {
			return map[State]string{Instant: "@", Days: "d:", Millis: "ms:", Micros: "us:", Nanos: "ns:"}[row.States[i]] + map[bool]string{true: "f"}[v.Kind() == crdt.KindFloat] + string(v.AppendJSON(nil))
		}
		return map[State]string{Absent: "-", Unusable: "!", List: "[]"}[row.States[i]]
	}
	var out []string
	for i := range len(row.Values) - len(row.Items.Slots) {
		out = append(out, one(i))
	}
	for n := range row.Items.N {
		row.LoadItem(n)
		for _, i := range row.Items.Slots {
			out = append(out, one(i))
		}
	}
	return strings.Join(out, " ")
}

func avroField(name, typ string) string { return fmt.Sprintf(`{"name":%q,"type":%s}`, name, typ) }

func avroRecord(name string, fields ...string) string {
	return fmt.Sprintf(`{"type":"record","name":%q,"fields":[%s]}`, name, strings.Join(fields, ","))
}

func a(typ string) string { return avroField("a", typ) }

func logical(typ, name string) string {
	return a(fmt.Sprintf(`{"type":%q,"logicalType":%s}`, typ, name))
}

var (
	card = avroRecord("Card", avroField("fee", `"int"`))
	cash = avroRecord("Cash", avroField("fee", `"int"`))
)

// binaryCases have a writer's fields, the reader's ("": the same), a record, the wanted fields, and what is read.
var binaryCases = append([]binaryTrial{
	{a(`"int"`) + `,` + avroField("s", `"string"`) + `,` + avroField("b", `"boolean"`), "", `{"a":-3,"s":"é","b":true}`, "b a s x", `true -3 "é" -`},
	{a(`"long"`), "", `{"a":-9223372036854775808}`, "a", `-9223372036854775808`},
	{a(`"float"`), "", `{"a":1.5}`, "a", `f1.5`},
	{a(`"double"`), "", `{"a":"NaN"}`, "a", `!`},
	{a(`"bytes"`), "", `{"a":"hi"}`, "a", `"aGk="`},
	{a(`["null","string","long"]`), "", `{"a":null}`, "a a.b", `null -`},
	{a(`["null","string","long"]`), "", `{"a":{"long":4}}`, "a", `4`},
	{logical("long", `"timestamp-micros"`), "", `{"a":-1500}`, "a", `@-2`},
	{logical("long", `"timestamp-nanos"`), logical("long", `"timestamp-millis"`), `{"a":7000000}`, "a", `@7`},
	{a(`"long"`), logical("long", `"timestamp-micros"`), `{"a":7000}`, "a", `@7`},
	{logical("int", `"date"`), "", `{"a":19787}`, "a", `"2024-03-05"`},
	{logical("bytes", `"decimal","precision":9,"scale":2`), "", `{"a":-12.34}`, "a", `f-12.34`},
	{logical("bytes", `"decimal","precision":9,"scale":0`), "", `{"a":128}`, "a", `128`},
	{logical("bytes", `"decimal","precision":38,"scale":18`), "", `{"a":-1234567.1}`, "a", `f-1234567.1`},
	{logical("bytes", `"decimal","precision":38,"scale":0`), "", `{"a":9223372036854775808}`, "a", `9223372036854775808`},
	{logical("fixed", `"uuid","name":"U","size":16`), "", `{"a":"0123456789abcdef"}`, "a", `"30313233-3435-3637-3839-616263646566"`},
	{a(`{"type":"map","values":"int"}`), "", `{"a":{"x":1,"y":2}}`, "a.y a.z a", `2 - !`},
	{a(`["null","R"]`) + `,` + avroField("n", `"int"`), "", `{"a":{"a":{"a":null,"n":3},"n":2},"n":1}`, "n a.n a.a.a.n", `1 2 -`},
	{a(`{"type":"array","items":` + card + `}`), "", `{"a":[{"fee":1},{"fee":2}]}`, "a a..fee", `[] 1 2`},
	{a(`{"type":"array","items":"int"}`), "", `{"a":[1]}`, "a", `!`},

	// Compatible changes.
	{a(`"int"`), a(`"double"`), `{"a":2}`, "a", `f2`},
	{a(`"string"`), a(`["null","string"]`), `{"a":"x"}`, "a", `"x"`},
	{a(`"bytes"`), a(`"string"`), `{"a":"hi"}`, "a", `"hi"`},
	{avroField("new", card) + `,` + a(`"int"`), a(`"long"`), `{"new":{"fee":1},"a":2}`, "a", `2`},
	{a(`"int"`), `{"name":"b","type":"int","aliases":["a"]}`, `{"a":2}`, "b", `2`},
	{a(`"int"`), `{"name":"b","type":` + card + `,"default":{"fee":5}},{"name":"c","type":["null","R"],"default":null}`, `{"a":2}`, "b.fee c", `5 null`},
	{a(`{"type":"enum","name":"E","symbols":["X","Y"]}`), a(`{"type":"enum","name":"E","symbols":["OTHER","X"],"default":"OTHER"}`), `{"a":"Y"}`, "a", `"OTHER"`},
	{a(`"int"`) + `,` + avroField("unread", `"string"`), a(`"int"`) + `,` + avroField("unread", `"int"`), `{"a":1,"unread":"x"}`, "a", `1`},
	{a(`["null","double","string"]`), a(`["null","double"]`), `{"a":1.5}`, "a", `f1.5`},

	// Incompatible ones.
	{a(`["null","double","string"]`), a(`["null","double"]`), `{"a":"free"}`, "a", `schema 7: field a has the type string, but the job's schema expects null or double`},
	{a(`[` + card + `,` + cash + `]`), a(card), `{"a":{"Cash":{"fee":1}}}`, "a.fee", `schema 7: field a has the type Cash, but the job's schema expects Card`},
	{a(`"long"`), a(`"int"`), `{"a":1}`, "a", `schema 7: field a has the type long, but the job's schema expects int`},
	{a(`"int"`), avroField("b", `"int"`), `{"a":1}`, "b", `schema 7: field b is missing, and has no default in the job's schema`},
	{a(`"bytes"`), logical("bytes", `"decimal","precision":9,"scale":2`), `{"a":"x"}`, "a", `schema 7: field a has the type bytes, but the job's schema expects decimal`},
	{a(`{"type":"enum","name":"E","symbols":["X","Y"]}`), a(`{"type":"enum","name":"E","symbols":["X"]}`), `{"a":"Y"}`, "a",
		`schema 7: field a has the enum symbol "Y", which the job's schema does not define`},

	{`int32 a=1; sint64 b=2; fixed32 c=3; sfixed64 d=4; float e=5; bytes f=6;`, "", `{"a":-1,"b":-2,"c":4294967295,"d":-4,"e":0.5,"f":"aGk="}`, "a b c d e f",
		`-1 -2 4294967295 -4 f0.5 "aGk="`},
	{`int32 a=1; string b=2; optional bool c=3; R d=4; double e=5; E f=6; enum E {NONE=0;}`, "", `{}`, "a b c d.a e f", `0 "" null - f0 "NONE"`},
	{`uint64 a=1;`, "", `{"a":"18446744073709551615"}`, "a", `18446744073709551615`},
	{`google.protobuf.Timestamp a=1; google.protobuf.Int64Value b=2; google.protobuf.Int64Value c=3;`, "", `{"a":"1970-01-01T00:00:01.0029Z","b":0}`, "a b c", `@1002 0 null`},
	{`map<string,R> a=1; int32 n=2; map<string,int32> m=3;`, "", `{"a":{"x":{"n":1},"y":{"n":2}},"m":{"z":0}}`, "a.y.n a.z.n m.z", `2 - 0`},
	{`oneof o {int32 a=1; string b=2;}`, "", `{"b":""}`, "a b", `null ""`},
	{`repeated sint32 a=1;`, "", `{"a":[1,-2,0]}`, "a a.", `[] 1 -2 0`},
	{`repeated R a=1; int32 n=2;`, "", `{"a":[{"n":1},{}]}`, "a a..n", `[] 1 0`},
	{`int64 renamed=1; string added=9;`, `int32 a=1; int32 gone=2;`, `{"renamed":"5000000000","added":"x"}`, "a gone", `5000000000 0`},
	{`E a=1; enum E {NONE=0; NEW=1;}`, `E a=1; enum E {NONE=0;}`, `{"a":"NEW"}`, "a", `"NEW"`},
	{`string a=1;`, `double a=1;`, `{"a":"x"}`, "a", `schema 7: field a has the type string, but the job's schema expects double`},
	{`sint32 a=1;`, `int32 a=1;`, `{"a":1}`, "a", `schema 7: field a has the type sint32, but the job's schema expects int`},
	{`int32 a=2;`, `int32 a=1;`, `{"a":1}`, "a", `schema 7: the Protobuf field a has the number 2 in the record's schema, but 1 in the job's schema: use the same field number in both`},
}, logicalCases...)

type binaryTrial struct{ writer, reader, object, wanted, want string }

func binaryCase(t testing.TB, i int) (*Binary, *Row, []byte) {
	c := binaryCases[i]
	writer := schemaOf(t, c.writer)
	s := Schemas{Format: writer.Format, Writers: knownIDs{7: {Schema: writer}}}
	if c.reader != "" {
		s.Reader = schemaOf(t, c.reader).Types[0]
	}
	d, row := binaryOf(t, s, c.wanted)
	return d, row, written(t, writer, schema.AppendHeader(nil, writer.Format, 7, []int{0}), c.object)
}

func TestRecordsAreDecodedByTheirWritersAndReadersSchemas(t *testing.T) {
	for i, c := range binaryCases {
		d, row, record := binaryCase(t, i)
		for range 2 {
			if got := told(d, row, record); got != c.want {
				t.Errorf("%s as %s, %s: got %s, want %s", c.writer, c.reader, c.object, got, c.want)
			}
		}
	}
}

// TestADescriptorIsItsText: registries tell a Protobuf schema in either form, and points must not differ by that.
func TestADescriptorIsItsText(t *testing.T) {
	for _, c := range binaryCases {
		text := schemaOf(t, c.writer)
		if text.Format != schema.Protobuf {
			continue
		}
		d, err := encode.Descriptor(text, text.Types[0])
		if err != nil {
			t.Fatal(err)
		}
		b, err := proto.Marshal(protodesc.ToFileDescriptorProto(d.ParentFile()))
		if err != nil {
			t.Fatal(err)
		}
		s, err := schema.Parse(schema.Protobuf, []schema.File{{Text: base64.StdEncoding.EncodeToString(b)}})
		if err != nil || s.Types[0].Written() != text.Types[0].Written() {
			t.Errorf("%s: another type as a descriptor: %v", c.writer, err)
		}
	}
}

func TestRecordsThatDoNotFitTheirFramingAreRefused(t *testing.T) {
	avro, protobuf := schemaOf(t, a(`"int"`)), schemaOf(t, `int32 a=1; message In {string a=1;}`)
	nulls := schemaOf(t, a(`{"type":"array","items":"null"}`))
	ids := knownIDs{1: {Schema: avro}, 2: {Schema: protobuf}, 3: {Refusal: "is a JSON Schema"}, 4: {Schema: nulls}}
	framed, bare := Schemas{Format: schema.Avro, Writers: ids}, Schemas{Format: schema.Avro, Writer: avro.Types[0]}
	messages := Schemas{Format: schema.Protobuf, Writers: ids, Reader: protobuf.Types[0]}
	for _, c := range []struct {
		s            Schemas
		record, want string
	}{
		{framed, `{"a":1}`, "it is JSON, not avro in Confluent's wire format (to accept both, set unframed: json in the job's source)"},
		{Schemas{Format: schema.Avro, Writers: ids, JSON: true}, `{"a":1}`, "1"},
		{framed, "\x02", "not in Confluent's wire format"},
		{framed, "\x00\x00\x00\x00\x00\x02", "not in Confluent's wire format"},
		{framed, "\x00\x00\x00\x00\x01", "schema 1: the record ends too early at byte 5"},
		{framed, "\x00\x00\x00\x00\x01\x02\x02", "schema 1: bytes after the last field at byte 6"},
		{framed, "\x00\x00\x00\x00\x02\x00", "schema 2 is protobuf, not avro"},
		{framed, "\x00\x00\x00\x00\x03{}", "schema 3 is a JSON Schema"},
		{framed, "\x00\x00\x00\x00\x04\xfe\xff\xff\xff\xff\xff\xff\x7f\x00", "too many values"},
		{bare, "\x00\x00\x00\x00\x01\x02", "with schema id 1 (set framing: confluent to read that)"},
		{bare, `{"a":1}`, "it is JSON, not avro"},
		{messages, "\x00\x00\x00\x00\x02\x04\x00\x00", "schema 2: the record has the type R.In, but the job's schema expects R"},
		{messages, "\x00\x00\x00\x00\x02\x02\x02", "matches no Protobuf message of schema 2"},
		{messages, "\x00\x00\x00\x00\x02\x00\x0a\x00", "field a is not of its type"},
	} {
		d, row := binaryOf(t, c.s, "a")
		if got := told(d, row, []byte(c.record)); !strings.Contains(got, c.want) {
			t.Errorf("%q: got %s, want %s", c.record, got, c.want)
		}
	}
	d, row := binaryOf(t, framed, "a")
	if err := d.Decode([]byte("\x00\x00\x00\x00\x09\x02"), row); !errors.Is(err, ErrNotLookedUp) || errors.Is(err, ErrMalformed) {
		t.Errorf("an id that was not looked up: %v", err)
	}
}

// FuzzRecordsOfSchemas: no bytes make a decoder panic, and what it makes of them does not depend on the record before.
func FuzzRecordsOfSchemas(f *testing.F) {
	decoders, rows, records := make([]*Binary, len(binaryCases)), make([]*Row, len(binaryCases)), make([][]byte, len(binaryCases))
	for i := range binaryCases {
		decoders[i], rows[i], records[i] = binaryCase(f, i)
		f.Add(uint8(i), records[i])
	}
	f.Fuzz(func(t *testing.T, which uint8, record []byte) {
		i := int(which) % len(binaryCases)
		first := told(decoders[i], rows[i], record)
		if got := told(decoders[i], rows[i], records[i]); got != binaryCases[i].want {
			t.Fatalf("after %q: got %s, want %s", record, got, binaryCases[i].want)
		}
		if again := told(decoders[i], rows[i], record); again != first {
			t.Fatalf("%q gives %s, then %s", record, first, again)
		}
	})
}

// FuzzProtobuf: whatever the library reads, the decoder reads alike.
func FuzzProtobuf(f *testing.F) {
	s := schemaOf(f, `int32 a=1; sint32 b=2; uint32 c=3; string d=4; oneof o {int64 e=5; R f=6;} R g=7; map<string,sfixed32> m=8; repeated bool unread=9;`)
	descriptor, err := encode.Descriptor(s, s.Types[0])
	if err != nil {
		f.Fatal(err)
	}
	const wanted = "a b c d e f.a g.b g.f.d m.k"
	d, row := binaryOf(f, Schemas{Format: schema.Protobuf, Writer: s.Types[0]}, wanted)
	one, two := written(f, s, nil, `{"a":-1,"b":-2,"c":3,"d":"x","e":5,"g":{"b":1},"m":{"k":-1}}`), written(f, s, nil, `{"f":{"a":1},"g":{"f":{"d":"y"}},"unread":[true]}`)
	for _, seed := range []string{string(one), string(one) + string(two), string(two) + string(one), string(two) + string(one) + string(two)} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, record []byte) {
		m := dynamicpb.NewMessage(descriptor)
		got := told(d, row, append([]byte{}, record...))
		// The library keeps a field of the wrong type as an unknown one.
		if !libraryReads(record, m) || strings.Contains(got, "is not of its type") {
			return
		}
		var want []string
		for path := range strings.FieldsSeq(wanted) {
			want = append(want, reflected(m, strings.Split(path, ".")))
		}
		if got != strings.Join(want, " ") {
			t.Fatalf("%q: got %s, want %s", record, got, want)
		}
	})
}

// libraryReads reports whether the library takes a record. It panics at a map entry whose key comes again with another type.
func libraryReads(record []byte, m proto.Message) bool {
	defer func() { _ = recover() }()
	return proto.Unmarshal(record, m) == nil
}

func reflected(m protoreflect.Message, path []string) string {
	f := m.Descriptor().Fields().ByName(protoreflect.Name(path[0]))
	switch v := m.Get(f); {
	case f.IsMap():
		if v = v.Map().Get(protoreflect.ValueOfString(path[1]).MapKey()); !v.IsValid() {
			return "-"
		}
		return v.String()
	case len(path) > 1 && !m.Has(f):
		return "-"
	case len(path) > 1:
		return reflected(v.Message(), path[1:])
	case f.HasPresence() && !m.Has(f):
		return "null"
	case f.Kind() == protoreflect.StringKind:
		return string(crdt.Text(v.String()).AppendJSON(nil))
	default:
		return v.String()
	}
}

// FuzzSchemas: no text makes a parser or a plan panic.
func FuzzSchemas(f *testing.F) {
	for _, c := range binaryCases {
		s := schemaOf(f, c.writer)
		f.Add(s.Format == schema.Avro, s.Files[0].Text, written(f, s, nil, c.object))
	}
	f.Fuzz(func(t *testing.T, avro bool, text string, record []byte) {
		format := map[bool]schema.Format{true: schema.Avro, false: schema.Protobuf}[avro]
		s, err := schema.Parse(format, []schema.File{{Name: "r", Text: text}})
		if err != nil || len(s.Types) == 0 {
			return
		}
		d, row := binaryOf(t, Schemas{Format: format, Writer: s.Types[0]}, "a b a.a a.y a..fee")
		s.Types[0].Pinned(d.want)
		told(d, row, record)
	})
}
