package topicscan

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/rows"
)

// topic has two partitions that begin at offset 10, and go on beyond the ends that it reports.
type topic struct {
	log.Metadata
	ends    [2]int64
	page    int64
	value   func(partition int32, offset int64) string
	fetched int
}

func (t *topic) Spans(context.Context, ...string) (map[log.Partition]log.Span, error) {
	return map[log.Partition]log.Span{{Topic: "t"}: {Start: 10, End: t.ends[0]}, {Topic: "t", Index: 1}: {Start: 10, End: t.ends[1]}}, nil
}

func (t *topic) Fetch(_ context.Context, p log.Partition, offset int64, _ int32) (records []log.Record, _ int64, _ error) {
	t.fetched++
	for at := offset; at < offset+t.page; at++ {
		records = append(records, log.Record{Offset: at, Timestamp: 1000 + at, Value: []byte(t.value(p.Index, at))})
	}
	return records, offset + t.page, nil
}

func (*topic) Catalog(crdt.RegionID) processor.Catalog { return nil }

const (
	events = "{name: a, sources: [{topic: t, format: json, columns: {n: int}, time: $timestamp}], select: {n: n + 0, p: $partition, o: $offset, t: $timestamp}}"
	table  = "{name: a, sources: [{topic: t, format: json, envelope: debezium, table: true, columns: {id: int, n: int}, time: $timestamp, key: [id]}], select: {n: n}}"
)

var errEnough = errors.New("enough")

// scan returns at most so many rows.
func scan(t *testing.T, file string, from *topic, most int) (got, warnings []string, _ error) {
	t.Helper()
	source, err := Parse([]byte(file))
	if err == nil {
		err = source.Check()
	}
	if err != nil {
		t.Fatal(err)
	}
	s := Scan{Topics: from, Region: "eu", Source: source, Meter: pace.NewMeter(t.Context()), Warn: func(text string) { warnings = append(warnings, text) }}
	s.Row = func(r *rows.Row) error {
		values := lists.Map(r.Values, func(v crdt.Value) string { return string(v.AppendJSON(nil)) })
		if got = append(got, "["+strings.Join(values, ",")+"]"); len(got) == most {
			return errEnough
		}
		return nil
	}
	err = s.Run(t.Context())
	return got, warnings, err
}

func TestEventsAreReadUpToTheEndAndNoFurtherThanNeeded(t *testing.T) {
	from := &topic{ends: [2]int64{13, 12}, page: 2, value: func(p int32, offset int64) string {
		if p == 1 && offset == 10 {
			return `{"n": "many"}`
		}
		return `{"n": 7}`
	}}
	rows, warnings, err := scan(t, events, from, 0)
	if want := []string{"[7,0,10,1010]", "[7,0,11,1011]", "[7,0,12,1012]", "[7,1,11,1011]"}; err != nil || !slices.Equal(rows, want) {
		t.Errorf("the rows are %v, %v", rows, err)
	}
	if len(warnings) != 1 || !strings.Contains(warnings[0], "left out: 1, the first at offset 10 of partition 1") {
		t.Errorf("the warnings are %q", warnings)
	}
	from.fetched = 0
	if _, _, err := scan(t, events, from, 1); !errors.Is(err, errEnough) || from.fetched != 1 {
		t.Errorf("one row takes %d fetches: %v", from.fetched, err)
	}
}

func TestATableHasItsLastRowsOrNone(t *testing.T) {
	from := &topic{ends: [2]int64{15, 10}, page: 2, value: func(_ int32, offset int64) string {
		return fmt.Sprintf(`{"op": "u", "after": {"id": %d, "n": %d}}`, offset%2, offset)
	}}
	rows, warnings, err := scan(t, table, from, 0)
	if !slices.Equal(rows, []string{"[14]", "[13]"}) || err != nil || len(warnings) != 1 || !strings.Contains(warnings[0], "has lost its first records") {
		t.Errorf("the rows are %v, with %q, %v", rows, warnings, err)
	}
	from.ends[0], from.page = 11+maxHeldRecords, 10_000
	if rows, _, err := scan(t, table, from, 0); rows != nil || !errors.Is(err, ErrTooLarge) {
		t.Errorf("a large table gives %d rows, %v", len(rows), err)
	}
}
