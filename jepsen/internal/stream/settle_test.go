package stream

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/oracle"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestSettleWaitsForWhatIsBehindAndNotForAViolation(t *testing.T) {
	for _, c := range []struct {
		answers []error
		want    verdict.Status
	}{
		{[]error{errors.New("behind"), &stage.Mismatch{Summary: "not yet"}, nil}, verdict.Held},
		{[]error{Violates(verdict.Output, "twice")}, verdict.Violated},
		{[]error{&stage.Mismatch{Summary: "not yet"}, Violates(verdict.Output, "twice")}, verdict.Violated},
	} {
		s := &stage.Stage{Journal: journal.New(), Verdicts: new(verdict.Book), Machine: new(stage.Machine)}
		calls := 0
		right := Settle(t.Context(), s, verdict.Output, "rows", func(context.Context) (int, error) {
			calls++
			return 1, c.answers[calls-1]
		})
		if got := s.Verdicts.Of(verdict.Output).Status; got != c.want || right != (c.want == verdict.Held) || calls != len(c.answers) {
			t.Errorf("%v: %s and %t after %d calls, want %s", c.answers, got, right, calls, c.want)
		}
	}
}

func TestWrongRowsAreAViolationOnlyAtTheEndsOfTheLogs(t *testing.T) {
	a := Answer{Rows: []Row{{&watershedv1.Row{Revision: 1}, "a"}},
		Shards: []*watershedv1.ShardState{{Points: []*watershedv1.SourcePoint{{Region: "r", Topic: "t", Offset: 2}}}}}
	source, right, wrong := oracle.Source{Region: "r", Topic: "t"}, []oracle.Row{{Line: []byte("a"), Records: 1}}, []oracle.Row{{Line: []byte("b")}}
	if err := a.final(Offsets{source: 2}, right); err != nil {
		t.Errorf("right rows: %v", err)
	}
	if err := a.final(Offsets{source: 2}, wrong); !errors.As(err, new(*Violation)) {
		t.Errorf("wrong rows: %v", err)
	}
	if err := a.final(Offsets{source: 3}, wrong); err == nil || errors.As(err, new(*Violation)) {
		t.Errorf("before the end: %v", err)
	}
}

func TestASideOutputHasEachRecordOnceAndUnchanged(t *testing.T) {
	want := map[string][]byte{Origin("r", "t", 0, 1): []byte("a"), Origin("r", "t", 0, 2): []byte("b")}
	copied := func(offset, value, reason string) Record {
		return Record{Value: []byte(value), Headers: map[string]string{"source": "r/t/0", "offset": offset, "reason": reason}}
	}
	a, b := copied("1", "a", "bad"), copied("2", "b", "bad")
	if n, err := CheckCopies([]Record{b, a}, want); n != 2 || err != nil {
		t.Errorf("right copies: %d, %v", n, err)
	}
	for says, got := range map[string][]Record{
		"missing":         {a},
		"twice":           {a, b, a},
		"does not belong": {a, b, copied("3", "c", "bad")},
		"changed":         {a, copied("2", "c", "bad")},
		"no reason":       {a, copied("2", "b", "")},
	} {
		_, err := CheckCopies(got, want)
		if err == nil || !strings.Contains(err.Error(), says) || errors.As(err, new(*Violation)) == (says == "missing") {
			t.Errorf("%s: %v", says, err)
		}
	}
}

func TestOnlyAContinuedSourceMayHaveARecordInTwoRegions(t *testing.T) {
	in := func(region, source string) Record {
		return Record{Region: region, Headers: map[string]string{"source": source, "offset": "7"}}
	}
	continued := func(region, source string) bool { return region == "west" && source == "east/in/0" }
	for name, c := range map[string]struct {
		copies []Record
		want   int
	}{
		"continued":           {[]Record{in("east", "east/in/0"), in("west", "east/in/0")}, 1},
		"continued first":     {[]Record{in("west", "east/in/0"), in("east", "east/in/0")}, 1},
		"another source":      {[]Record{in("east", "east/in/1"), in("west", "east/in/1")}, 2},
		"another region":      {[]Record{in("east", "east/in/0"), in("south", "east/in/0")}, 2},
		"twice in one region": {[]Record{in("west", "east/in/0"), in("west", "east/in/0")}, 2},
	} {
		if got := withoutContinued(c.copies, continued); len(got) != c.want {
			t.Errorf("%s: %d copies are judged, want %d", name, len(got), c.want)
		}
	}
}
