package pipe

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sheet"
)

var source = crdt.Source{Region: "east", Topic: "in", Partition: 3}

// made returns the messages for records, one a line, and the counts of their outcomes. The function gives as many rows as n says, each with the id,
// and refuses a negative n.
func made(t *testing.T, from, keep string, values ...string) (string, crdt.Counts) {
	t.Helper()
	j, err := job.LoadPipe("p.yaml", fmt.Appendf(nil, `name: p
from: {topic: in, %s}
process: {call: a.b, version: 1, takes: {$id: text, n: int}, gives: {id: text}}
keep: %s
to: {topic: out}
side_outputs: {invalid: {topic: bad}}
`, from, keep))
	if err != nil {
		t.Fatal(err)
	}
	m, err := NewMaker(j, source)
	if err != nil {
		t.Fatal(err)
	}
	var records []log.Record
	for i, v := range values {
		records = append(records, log.Record{Offset: int64(10 + 2*i), Timestamp: 77, Key: []byte("key"), Value: []byte(v),
			Headers: []crdt.Header{{Key: "h", Value: []byte("1")}}})
	}
	poll := m.Look(records)
	asked, gives := poll.Asked(), sheet.New([]sheet.Field{{Name: "id", Type: sheet.Text}})
	rows := make([]uint32, asked.Rows)
	var refusals []sheet.Refusal
	for i := range rows {
		if asked.Value(i, 1).Int() < 0 {
			refusals = append(refusals, sheet.Refusal{Record: uint32(i), Reason: "negative"})
		}
		for range asked.Value(i, 1).Int() {
			gives.Append([]crdt.Value{asked.Value(i, 0)})
			rows[i]++
		}
	}
	answer, err := sheet.NewAnswer(gives.Fields, asked.Rows, gives.Columns, rows, refusals)
	if err != nil {
		t.Fatal(err)
	}
	var messages []log.Message
	at, err := m.Make(crdt.FirstPoint(source, 10), poll, answer, func(part []log.Message) error {
		if size := (len(part) - 1) * len(part[0].Value); size > partBytes {
			t.Errorf("%d bytes of rows are held at once", size)
		}
		messages = append(messages, part...)
		return nil
	})
	if want := records[len(records)-1].Offset + 1; at.Offset != want || err != nil {
		t.Errorf("the point is at %d, want %d: %v", at.Offset, want, err)
	}
	var out strings.Builder
	for _, x := range messages {
		fmt.Fprintf(&out, "%s/%d %d %s %s", x.Topic, x.Partition, x.Timestamp, x.Key, x.Value)
		for _, h := range x.Headers {
			fmt.Fprintf(&out, " %s=%.30s", h.Key, h.Value)
		}
		out.WriteByte('\n')
	}
	return out.String(), at.Counts
}

func TestJSONRecordsBecomeMessagesWithTheKeptFields(t *testing.T) {
	got, counts := made(t, `format: json, where: "n != 9 and $key == 'key' and $headers.h == '1' and $timestamp == 77 and $partition == 3"`, "[big, pos.lat, list, gone]",
		`{"n":2,"big":123456789012345678901234.50,"pos":{"lat":1.10,"lon":2},"list":[1, {"a":null}],"other":1}`,
		`{"n":0}`, `{"n":9}`, `{"n":-1}`, `{"n":`, `{"n":1,"pos":7}`, `{"n":1,"pos":{}}`)
	want := `out/3 77 key {"big":123456789012345678901234.50,"pos":{"lat":1.10},"list":[1, {"a":null}],"id":"east/in/0/3/10"} h=1 source=east/in/3 offset=10 row=0
out/3 77 key {"big":123456789012345678901234.50,"pos":{"lat":1.10},"list":[1, {"a":null}],"id":"east/in/0/3/10"} h=1 source=east/in/3 offset=10 row=1
bad/-1 77 key {"n":-1} h=1 source=east/in/3 offset=16 reason=invalid: the function refused 
bad/-1 77 key {"n": h=1 source=east/in/3 offset=18 reason=invalid: malformed record: a v
out/3 77 key {"id":"east/in/0/3/20"} h=1 source=east/in/3 offset=20 row=0
out/3 77 key {"pos":{},"id":"east/in/0/3/22"} h=1 source=east/in/3 offset=22 row=0
`
	if got != want || counts != (crdt.Counts{crdt.Counted: 3, crdt.Filtered: 2, crdt.Invalid: 2}) {
		t.Errorf("counts %v, messages\n%swant\n%s", counts, got, want)
	}
}

// Each row repeats what is kept, so a record may give far more than its function's answer has.
func TestRowsAreHandedOnInParts(t *testing.T) {
	got, _ := made(t, "format: json", "[text]", fmt.Sprintf(`{"n":100,"text":%q}`, strings.Repeat("x", 100_000)))
	if strings.Count(got, "\n") != 100 || !strings.HasSuffix(got, "row=99\n") {
		t.Errorf("%d rows", strings.Count(got, "\n"))
	}
}

func TestCSVRecordsBecomeJSONMessagesOrGoAside(t *testing.T) {
	got, counts := made(t, `format: csv, columns: {"a.b": text, n: int, f: float}`, `["a.b", f]`, `"x,""y",1,2.5`, `x,1,no`)
	want := `out/3 77 key {"a.b":"x,\"y","f":2.5,"id":"east/in/0/3/10"} h=1 source=east/in/3 offset=10 row=0
bad/-1 77 key x,1,no h=1 source=east/in/3 offset=12 reason=invalid: field f, which the jo
`
	if got != want || counts != (crdt.Counts{crdt.Counted: 1, crdt.Invalid: 1}) {
		t.Errorf("counts %v, messages\n%swant\n%s", counts, got, want)
	}
}
