package pipes

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/oracle"
)

// example is due to give two rows for offset 0, and one for offset 5.
func example() expected {
	log := oracle.Partition{Region: "r", Topic: "t"}
	for i, value := range []string{`{"ts":1,"k":"a","v":2}`, `{"ts":1,"k":"a","v":3}`, `{"ts":1,"k":"a","v":1}`, `garbage`,
		`{"ts":1,"k":"skip","v":1}`, `{"ts":1,"k":"a","v":4}`} {
		log.Records = append(log.Records, oracle.Record{Offset: int64(i), Value: []byte(value), LogTime: 7})
	}
	return expect([]oracle.Partition{log})
}

func written(offset, row, score int) stream.Record {
	return stream.Record{Region: "r", Time: time.UnixMilli(7), Value: fmt.Appendf(nil, `{"ts":1,"k":"a","score":%d,"request":"r/t/0/0/%d"}`, score, offset),
		Headers: map[string]string{"source": "r/t/0", "offset": fmt.Sprint(offset), "row": fmt.Sprint(row)}}
}

func TestRightRowsPassAndTheirBeginningIsAwaited(t *testing.T) {
	want, rows := example(), []stream.Record{written(0, 0, 8), written(0, 1, 8), written(5, 0, 9)}
	if n, err := want.check(rows); n != 3 || err != nil {
		t.Errorf("all rows: %d, %v", n, err)
	}
	if _, err := want.check(rows[:2]); err == nil || errors.As(err, new(*stream.Violation)) {
		t.Errorf("the first rows: %v", err)
	}
	if invalid := slices.Sorted(maps.Keys(want.invalid)); !slices.Equal(invalid, []string{"r/t/0@2", "r/t/0@3"}) {
		t.Errorf("invalid are %q", invalid)
	}
}

func TestWrongRowsAreViolations(t *testing.T) {
	a, b, c := written(0, 0, 8), written(0, 1, 8), written(5, 0, 9)
	with := func(old, text string) stream.Record {
		changed := a
		changed.Value = []byte(strings.Replace(string(a.Value), old, text, 1))
		return changed
	}
	moved, stamped := a, a
	moved.Partition, stamped.Time = 1, time.UnixMilli(8)
	for name, x := range map[string]struct {
		rows []stream.Record
		says string
	}{
		"repeated":          {[]stream.Record{a, b, a}, "where row 0 of r/t/0@5 is due"},
		"repeated last":     {[]stream.Record{a, b, c, c}, "after the last row"},
		"lost":              {[]stream.Record{a, c}, "where row 1 of r/t/0@0 is due"},
		"swapped":           {[]stream.Record{b, a, c}, "where row 0 of r/t/0@0 is due"},
		"other partition":   {[]stream.Record{moved}, "after the last row"},
		"two calls":         {[]stream.Record{a, written(0, 1, 9)}, "another call"},
		"other timestamp":   {[]stream.Record{stamped}, "has not kept"},
		"other field":       {[]stream.Record{with(`"a"`, `"b"`)}, "has not kept"},
		"other record's id": {[]stream.Record{with("0/0/0", "0/0/5")}, "another record"},
		"no JSON":           {[]stream.Record{with("{", "")}, "can't be read"},
	} {
		if _, err := example().check(x.rows); !errors.As(err, new(*stream.Violation)) || !strings.Contains(err.Error(), x.says) {
			t.Errorf("%s: %v, want a violation with %q", name, err, x.says)
		}
	}
}
