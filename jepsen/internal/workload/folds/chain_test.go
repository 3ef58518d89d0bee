package folds

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/oracle"
	"github.com/watershed-db/watershed/jepsen/versions"
)

const key = `{"u":"anna"}`

func logOf(region string, values ...string) oracle.Partition {
	log := oracle.Partition{Region: region, Topic: "t"}
	for i, value := range values {
		log.Records = append(log.Records, oracle.Record{Offset: int64(i), Value: []byte(value)})
	}
	return log
}

func value(id string, ts, v int) string {
	return fmt.Sprintf(`{"id":%q,"ts":%d,"u":"anna","v":%d}`, id, ts, v)
}

// example has a tie between regions, a refusal, a late event, and a silence in which the key is forgotten.
func example() input {
	return read([]oracle.Partition{
		logOf("west", value("b", 1000, 2), value("refused", 1500, 1), "garbage", `{"ts":3500,"k":"skip"}`, value("late", 2000, 2)),
		logOf("east", value("a", 1000, 2), value("c", 1700, 2), value("anew", 6000, 2)),
	}, 500)
}

func TestTheModelFoldsAsTheManualSays(t *testing.T) {
	m := newModel(example(), 1000, false)
	ids := slices.SortedFunc(maps.Keys(m.rows), versions.ID.Compare)
	got := lists.Map(ids, func(id versions.ID) string {
		return fmt.Sprint(id.End, id.Number, " ", m.rows[id].Cause, " ", m.rows[id].Events)
	})
	want := []string{"1000 0 a 1", "1000 1 b 2", "1700 0 quiet 2", "1700 1 c 3", "2400 0 quiet 3", "3000 0 late 4", "3000 1 quiet 4",
		"6000 0 anew 1", "6700 0 quiet 1"}
	if !slices.Equal(got, want) || !maps.Equal(m.refused, map[string]bool{"west/t/0@1": true}) {
		t.Fatalf("the rows are %q, want %q; refused are %v", got, want, m.refused)
	}
	moved := newModel(example(), 1000, true)
	for i, id := range ids {
		if same := moved.rows[id] == m.rows[id]; same == (want[i] == "3000 1 quiet 4") {
			t.Errorf("%s: only the overdue timer must see another time in an older format", want[i])
		}
	}
}

// sent returns a row of anna in a topic.
func sent(epoch uint64, id versions.ID, text string) outlet.Version {
	id.Generation, id.Key = "1", key
	return outlet.Version{Version: versions.Version{ID: id, Rank: versions.Rank{Epoch: epoch}, Text: text}, Region: "east", Ordered: true}
}

// outcome names what stream.Settle makes of a checker's error.
func outcome(err error) string {
	switch {
	case err == nil:
		return "right"
	case errors.As(err, new(*stream.Violation)):
		return "violation: " + err.Error()
	case errors.As(err, new(*stage.Mismatch)):
		return "mismatch"
	}
	return "behind"
}

func TestChainsRowsMustBeTheModelsOnceInAnEpoch(t *testing.T) {
	m := newModel(example(), 1000, false)
	rowsOf := func(epoch uint64) []outlet.Version {
		return lists.Map(slices.SortedFunc(maps.Keys(m.rows), versions.ID.Compare), func(id versions.ID) outlet.Version {
			r := m.rows[id]
			return sent(epoch, id, fmt.Sprintf(`{"cause":%q,"events":%d,"hash":%d}`, r.Cause, r.Events, r.Hash))
		})
	}
	rows := rowsOf(1)
	for name, c := range map[string]struct {
		sink outlet.Contents
		want string
	}{
		"once":             {outlet.Contents{Versions: rows}, "right"},
		"after a takeover": {outlet.Contents{Versions: slices.Concat(rows[:5], rowsOf(2)[3:])}, "right"},
		"the first":        {outlet.Contents{Versions: rows[:5]}, "behind"},
		"a gap":            {outlet.Contents{Versions: rows[1:]}, "mismatch"},
		"no manifest":      {outlet.Contents{Versions: rows, Unfinished: []string{"x"}}, "mismatch"},
		"a flaw":           {outlet.Contents{Versions: rows, Flaws: []string{"x"}}, "violation: x"},
		"twice":            {outlet.Contents{Versions: slices.Concat(rows[:5], rows[3:])}, "violation: a row is there twice"},
		"swapped":          {outlet.Contents{Versions: slices.Concat(rows[5:], rows[:5])}, "violation: a key's rows are out of order"},
		"changed":          {outlet.Contents{Versions: append(rowsOf(2), sent(1, rows[0].ID, rows[1].Text))}, "violation: a row is not the model's"},
		"one more":         {outlet.Contents{Versions: append(rowsOf(2), sent(1, versions.ID{End: 1}, rows[0].Text))}, "violation: the model has no"},
	} {
		if _, err := m.checkRows(c.sink); !strings.HasPrefix(outcome(err), c.want) {
			t.Errorf("%s: %s (%v), want %s", name, outcome(err), err, c.want)
		}
	}
}

func TestTheSideOutputHasEachRefusalOnceInAnEpoch(t *testing.T) {
	refusal := func(offset int, epoch string) stream.Record {
		return stream.Record{Value: fmt.Appendf(nil, `{"source":"west/t/0","offset":%d}`, offset), Headers: map[string]string{"epoch": epoch}}
	}
	garbage := stream.Record{Value: []byte("garbage"), Headers: map[string]string{"source": "west/t/0", "offset": "2", "reason": "no JSON"}}
	for name, c := range map[string]struct {
		got  []stream.Record
		want string
	}{
		"after a takeover": {[]stream.Record{garbage, refusal(1, "1"), refusal(1, "2")}, "right"},
		"no refusal":       {[]stream.Record{garbage}, "behind"},
		"no copy":          {[]stream.Record{refusal(1, "1")}, "behind"},
		"twice":            {[]stream.Record{refusal(1, "1"), refusal(1, "1")}, "violation: a refusal is there twice"},
		"another event":    {[]stream.Record{refusal(0, "1")}, "violation: the model does not refuse"},
	} {
		if _, err := newModel(example(), 1000, false).checkInvalid(c.got, example().invalid); !strings.HasPrefix(outcome(err), c.want) {
			t.Errorf("%s: %s (%v), want %s", name, outcome(err), err, c.want)
		}
	}
}
