package pipe

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rowheader"
)

func selecting(t testing.TB, from, values string) *Maker {
	t.Helper()
	j, err := job.LoadPipe("p.yaml", fmt.Appendf(nil, "{name: p, from: {topic: in, %s}, select: {%s}, to: {topic: out}, side_outputs: {invalid: {topic: bad}}}",
		from, values))
	if err != nil {
		t.Fatal(err)
	}
	m, err := NewMaker(j, source)
	if err != nil {
		t.Fatal(err)
	}
	return m
}

func recordsOf(values ...string) (records []log.Record) {
	for i, v := range values {
		records = append(records, log.Record{Offset: int64(i), Timestamp: 77, Key: []byte("key"), Value: []byte(v), Headers: []crdt.Header{{Key: "h"}}})
	}
	return records
}

// written returns a line for each message of a pipe without a function, and the point after the records.
func written(t *testing.T, m *Maker, records []log.Record) (lines []string, at crdt.Point) {
	t.Helper()
	poll := m.Look(records)
	if poll.Asked() != nil {
		t.Fatal("a select asks a function")
	}
	at, err := m.Make(crdt.FirstPoint(source, 0), poll, nil, func(part []log.Message) error {
		for _, x := range part {
			lines = append(lines, fmt.Sprintf("%s/%d %d %s %d %s", x.Topic, x.Partition, x.Timestamp, x.Key, len(x.Headers), x.Value))
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
	return lines, at
}

func TestASelectWritesFlatRecordsInOrderAndAFailedValueMakesItsRecordInvalid(t *testing.T) {
	m := selecting(t, `format: json, where: "n >= 0"`, `name: who.name, euros: "decimal(price, 2) * 0.9", part: "div(12, n)", at: $offset`)
	var told string
	m.Invalid = func(offset int64, reason error) { told = fmt.Sprint(offset, " ", reason) }
	records := recordsOf(`{"n":4,"price":1.5,"who":{"name":"a\"b"}}`, `{"n":-1}`, `{"n":1,"price":1,"who":{"name":[]}}`, `{"n":0,"price":2}`, `{"n":12}`)
	lines, at := written(t, m, records)
	want := `out/3 77 key 1 {"name":"a\"b","euros":1.350,"part":3,"at":0}
bad/-1 77 key 4 {"n":1,"price":1,"who":{"name":[]}}
bad/-1 77 key 4 {"n":0,"price":2}
out/3 77 key 1 {"name":null,"euros":null,"part":1,"at":4}`
	if got := strings.Join(lines, "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
	if !strings.HasPrefix(told, "3 ") || !strings.Contains(told, "zero") {
		t.Errorf("the last invalid record is %q", told)
	}
	point, hasher := crdt.FirstPoint(source, 0), new(crdt.Hasher)
	for i, outcome := range []crdt.Outcome{crdt.Counted, crdt.Filtered, crdt.Invalid, crdt.Invalid, crdt.Counted} {
		point.Step(records[i].Offset, records[i].Hash(hasher), point.Watermark, outcome)
	}
	if at != point {
		t.Errorf("the point is %+v, want %+v", at, point)
	}
}

func TestASelectOfCSVWritesTextsAndDeclaredTypes(t *testing.T) {
	lines, _ := written(t, selecting(t, "format: csv, columns: {a: text, b: int}", "a: a, twice: b * 2"), recordsOf("007,21"))
	if want := `out/3 77 key 1 {"a":"007","twice":42}`; len(lines) != 1 || lines[0] != want {
		t.Errorf("got %q, want %s", lines, want)
	}
}

func TestASelectSendsInPartsAndStopsAtTheFirstError(t *testing.T) {
	var values []string
	for i := range 3000 {
		values = append(values, fmt.Sprintf(`{"s":"%0100d"}`, i))
	}
	m := selecting(t, "format: json", "s: s")
	lines, _ := written(t, m, recordsOf(values...))
	for i, v := range values {
		if i >= len(lines) || !strings.HasSuffix(lines[i], v) {
			t.Fatalf("of %d messages, number %d is not %s", len(lines), i, v)
		}
	}
	refused, parts := errors.New("refused"), 0
	_, err := m.Make(crdt.FirstPoint(source, 0), m.Look(recordsOf(values...)), nil, func(part []log.Message) error {
		if parts++; len(part) == len(values) {
			t.Error("all messages are held at once")
		}
		return refused
	})
	if !errors.Is(err, refused) || parts != 1 {
		t.Errorf("%v after %d parts", err, parts)
	}
}

func TestARecordOfWhichTooMuchIsSelectedIsInvalid(t *testing.T) {
	var values []string
	for i := range 64 {
		values = append(values, fmt.Sprintf("v%d: s", i))
	}
	large := `{"s":"` + strings.Repeat("x", maxFlatRecord/len(values)) + `"}`
	lines, _ := written(t, selecting(t, "format: json", strings.Join(values, ", ")), recordsOf(large, `{"s":"x"}`))
	if len(lines) != 2 || !strings.HasPrefix(lines[0], "bad/") || !strings.HasPrefix(lines[1], `out/3 77 key 1 {"v0":"x",`) {
		t.Errorf("got %.60q", lines)
	}
}

// BenchmarkSelect takes bids like NEXMark's from records to messages.
func BenchmarkSelect(b *testing.B) {
	const from = "format: json, columns: {auction: int, bidder: int, price: int, channel: text, url: text, date_time: int, extra: text}"
	rng, values := rand.New(rand.NewPCG(1, 2)), make([]string, 4096)
	for i := range values {
		values[i] = fmt.Sprintf(`{"auction":%d,"bidder":%d,"price":%d,"channel":"channel-%d","url":"https://www.example.com/abc/de_f/ghij/item.htm?query=1&channel_id=%[4]d",`+
			`"date_time":%d,"extra":"%s"}`, 1000+rng.IntN(1e5), 1000+rng.IntN(1e5), rng.IntN(1e7), rng.IntN(1e4), 1709629200000+i, strings.Repeat("abcde", 8+rng.IntN(12)))
	}
	records := recordsOf(values...)
	for _, c := range [][3]string{
		{"fields", "", "auction: auction, bidder: bidder, price: price, date_time: date_time, extra: extra"},
		{"decimal", "", `auction: auction, bidder: bidder, price: "decimal(0.908, 3) * price", date_time: date_time, extra: extra`},
		{"filter", `, where: "auction % 123 == 0"`, "auction: auction, price: price"},
		{"times", "", `auction: auction, extra: extra, day: "format_time(timestamp(date_time, 'ms'), '2006-01-02')", minute: "format_time(timestamp(date_time, 'ms'), '15:04')"`},
		{"extract", "", `auction: auction, channel: "lower(channel)", id: "extract(url, '(&|^)channel_id=([^&]*)', 2)"`},
		{"split", "", `auction: auction, a: "split(url, '/', 3)", b: "split(url, '/', 4)", c: "split(url, '/', 5)"`},
	} {
		b.Run(c[0], func(b *testing.B) {
			m, at := selecting(b, from+c[1], c[2]), crdt.FirstPoint(source, 0)
			b.ReportAllocs()
			for i := 0; i < b.N; i += len(records) {
				to, err := m.Make(at, m.Look(records), nil, func([]log.Message) error { return nil })
				if err != nil || to.Counts[crdt.Invalid] > 0 {
					b.Fatal(err, to.Counts)
				}
			}
		})
	}
}

func TestADuplicateRowRemainsOneBehindAPipe(t *testing.T) {
	m := selecting(t, "format: json", "n: n")
	m.ForwardDuplicates("shop")
	records := recordsOf(`{"n":1}`, `{"n":2}`, `{"n":3}`)
	records[0].Headers = []crdt.Header{{Key: rowheader.Duplicate, Value: rowheader.Address("shop", source.Region, source.Topic)}}
	records[1].Headers = []crdt.Header{{Key: rowheader.Duplicate, Value: rowheader.Address("other", source.Region, source.Topic)}}
	var got []bool
	_, err := m.Make(crdt.FirstPoint(source, 0), m.Look(records), nil, func(part []log.Message) error {
		for _, x := range part {
			got = append(got, rowheader.IsDuplicate(x.Headers, rowheader.Address("shop", source.Region, "out")))
		}
		return nil
	})
	if err != nil || fmt.Sprint(got) != "[true false false]" {
		t.Errorf("the duplicates are %v, want only the first: %v", got, err)
	}
}

func TestAPipeSelectsFromTheNewRowsOfDebeziumsChanges(t *testing.T) {
	m := selecting(t, "format: json, envelope: debezium", `key: id, "Event Type": type`)
	records := recordsOf(`{"op":"c","after":{"id":1,"type":"paid"}}`, `{"op":"d","before":{"id":1},"after":null}`, `null`,
		`{"schema":{},"payload":{"op":"r","after":{"id":2,"type":"sent"}}}`, `{"id":3}`)
	lines, _ := written(t, m, records)
	want := `out/3 77 key 1 {"key":1,"Event Type":"paid"}
out/3 77 key 1 {"key":2,"Event Type":"sent"}
bad/-1 77 key 4 {"id":3}`
	if got := strings.Join(lines, "\n"); got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
