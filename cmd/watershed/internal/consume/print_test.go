package consume

import (
	"encoding/json"
	"strings"
	"testing"
	"unicode"
	"unicode/utf8"

	"github.com/twmb/franz-go/pkg/sr"
	"github.com/twmb/franz-go/pkg/sr/srfake"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/schemaregistry"
)

// printed returns the output for some records, and the warnings after it.
func printed(t *testing.T, f output.Format, s Selection, d *Decoder, records ...log.Record) (string, error) {
	var out, warnings strings.Builder
	p := NewPrinter(&out, f, s, d, func(text string) { warnings.WriteString("! " + text + "\n") })
	_, err := p.Print(t.Context(), log.Batch{Partition: log.Partition{Topic: "t", Index: 2}, Records: records})
	if err := p.Close(); err != nil {
		t.Fatal(err)
	}
	return out.String() + warnings.String(), err
}

func values(list ...string) []log.Record {
	return lists.Map(list, func(v string) log.Record { return log.Record{Value: []byte(v)} })
}

func TestRecordsPrintInEveryFormat(t *testing.T) {
	records := []log.Record{
		{Offset: 7, Timestamp: 1500, Key: []byte("k"), Value: []byte("{\n \"a\": 1.50\n}"),
			Headers: []crdt.Header{{Key: "h", Value: []byte("1")}, {Key: "n"}, {Key: "h", Value: []byte{0xff}}}},
		{Offset: 8, Timestamp: log.NoTimestamp, Key: []byte(`{"id":1}`)},
		{Offset: 9, Value: []byte("tea,3")},
	}
	const left = "! records without a value are left out: 1; --tombstones prints them\n"
	for _, test := range []struct {
		format output.Format
		Selection
		want string
	}{
		{output.Lines, Selection{}, "{\"a\":1.50}\n\"tea,3\"\n" + left},
		{output.JSON, Selection{}, "[\n  {\"a\":1.50},\n  \"tea,3\"\n]\n" + left},
		{output.Table, Selection{Tombstones: true}, "KEY       VALUE\nk         {\"a\":1.50}\n{\"id\":1}  null\nnull      tea,3\n"},
		{output.Lines, Selection{Offsets: true, Headers: true, Tombstones: true, Limit: 2},
			`{"partition":2,"offset":7,"timestamp":"1970-01-01T00:00:01.500Z","key":"k","headers":{"h":["1",{"base64":"/w=="}],"n":null},"value":{"a":1.50}}` + "\n" +
				`{"partition":2,"offset":8,"timestamp":null,"key":{"id":1},"headers":{},"value":null}` + "\n"},
	} {
		if got, err := printed(t, test.format, test.Selection, new(Decoder), records...); err != nil || got != test.want {
			t.Errorf("%s %+v: %v\n%swant\n%s", test.format, test.Selection, err, got, test.want)
		}
	}
}

func TestRecordsAreDecodedByTheSchemasThatTheyName(t *testing.T) {
	fake := srfake.New()
	fake.SeedSchema("a", 1, 1, sr.Schema{Schema: `{"type":"record","name":"r","fields":[{"name":"n","type":"long"}]}`})
	fake.SeedSchema("p", 1, 2, sr.Schema{Type: sr.TypeProtobuf, Schema: `syntax = "proto3"; message A {} message B { string s = 1; }`})
	fake.SeedSchema("j", 1, 3, sr.Schema{Type: sr.TypeJSON, Schema: `{"type":"object"}`})
	registry, err := schemaregistry.New(schemaregistry.Config{URL: fake.URL()})
	if err != nil {
		t.Fatal(err)
	}
	defer registry.Close()
	d := &Decoder{Registry: registry}
	got, err := printed(t, output.Lines, Selection{}, d,
		values("\x00\x00\x00\x00\x01\x06", "\x00\x00\x00\x00\x02\x02\x02\x0a\x01x", "\x00\x00\x00\x00\x03{ }", "\x00\x00\x00\x00\x09", "\x00\x00\x00\x00\x01")...)
	const want = `{"n":3}
{"s":"x"}
{}
{"base64":"AAAAAAk="}
{"base64":"AAAAAAE="}
! the value at t/2 offset 0 is not decoded: the record seems to use schema 9, but the schema registry has no schema with this id
! 2 keys and values are not decoded
`
	if err != nil || got != want {
		t.Errorf("%v\n%swant\n%s", err, got, want)
	}
	fake.Close()
	if got, err := printed(t, output.Lines, Selection{}, d, values("\x00\x00\x00\x00\x04")...); err == nil || got != "" {
		t.Errorf("without an answer of the registry: %v, %s", err, got)
	}
	if got, _ := printed(t, output.Lines, Selection{}, new(Decoder), values("\x00\x00\x00\x00\x01\x06")...); !strings.Contains(got, "give --schema-registry URL") {
		t.Errorf("without a registry: %s", got)
	}
}

// Every output is text that a terminal only shows, and JSON is valid.
func FuzzPrint(f *testing.F) {
	for _, seed := range []string{"\x1b[2J", "{\"a\":\"\u009b2J\u202e\x7f\U000e0001\"}", "\x9b\xff", "[\"\xff\"]", "", "\x00\x00\x00\x00\x01"} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		record := log.Record{Key: b, Value: b, Headers: []crdt.Header{{Key: string(b), Value: b}}}
		for _, format := range []output.Format{output.Table, output.JSON, output.Lines} {
			got, err := printed(t, format, Selection{Headers: true, Tombstones: true}, new(Decoder), record)
			if err != nil || !utf8.ValidString(got) || strings.ContainsFunc(got, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) }) {
				t.Fatalf("%s: %q, %v", format, got, err)
			}
			if text, _, _ := strings.Cut(got, "\n! "); format != output.Table && !json.Valid([]byte(text)) {
				t.Fatalf("%s: %q", format, got)
			}
		}
	})
}
