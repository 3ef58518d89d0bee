package pipe

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/sheet"
)

var textField = []sheet.Field{{Name: "what", Type: sheet.Text}}

// service is a function that does what its records say:
//   - a: gives a row, unless the service is down; f: is filtered;
//   - x: fails with an unknown error; i: fails for certain; 2: fails the first two times;
//   - ↓: fails, and takes the service down.
type service struct {
	Retrier
	down   bool
	calls  map[string]int
	slept  time.Duration
	now    time.Time
	offset int64
	rest   string // of the log, beyond the poll
}

func newService() *service {
	s := &service{calls: map[string]int{}, now: time.Unix(0, 0)}
	s.Retrier = Retrier{Canary: new(Canary), Call: s.call,
		Sleep: func(_ context.Context, d time.Duration) bool {
			s.slept, s.now = s.slept+d, s.now.Add(d)
			return true
		},
		Ahead: func(_ context.Context, offset int64) []Lookahead {
			if s.rest == "" {
				return nil
			}
			return []Lookahead{{offset + int64(len(s.rest)), sheetOf(s.rest[len(s.rest)-1:])}}
		}}
	return s
}

func sheetOf(records string) *sheet.Sheet {
	s := sheet.New(textField)
	for _, r := range records {
		s.Append([]crdt.Value{crdt.Text(string(r))})
	}
	return s
}

func (s *service) call(_ context.Context, asked *sheet.Sheet) (*sheet.Answer, error) {
	var refusals []sheet.Refusal
	column, rows := sheet.Column{}, make([]uint32, asked.Rows)
	for row := range asked.Rows {
		what := asked.Value(row, 0).Text()
		s.calls[what]++
		s.down = s.down || what == "↓"
		switch {
		case what == "f":
		case what == "x" || what == "i" || what == "2" && s.calls[what] <= 2 || s.down:
			refusals = append(refusals, sheet.Refusal{Record: uint32(row), Reason: "OperationalError", Doubtful: what != "i"})
		default:
			column.Texts, rows[row] = append(column.Texts, what), 1
		}
	}
	return sheet.NewAnswer(textField, asked.Rows, []sheet.Column{column}, rows, refusals)
}

// poll returns for each record its row, or "-" if it goes aside. If the source waits, it returns a "." for each record before that.
func (s *service) poll(records string) (got string) {
	p := &Poll{asked: sheetOf(records)}
	for i := range p.asked.Rows {
		p.records, p.numbers, s.offset = append(p.records, log.Record{Offset: s.offset}), append(p.numbers, i), s.offset+1
	}
	a, err := s.call(context.Background(), p.asked)
	if err == nil {
		a, err = s.Retry(context.Background(), s.now, p, a)
	}
	if fault, ok := errors.AsType[*sheet.Fault](err); ok && strings.Contains(fault.What, "OperationalError") {
		return strings.Repeat(".", fault.Record) + "waits"
	}
	if err != nil {
		return err.Error()
	}
	for record := range a.Records() {
		if a.Refused(record) != "" {
			got += "-"
		}
		for row, end := a.Rows(record); row < end; row++ {
			got += a.Value(row, 0).Text()
		}
	}
	return got
}

func TestARecordGoesAsideOnlyWhileOthersSucceed(t *testing.T) {
	many := strings.Repeat("x", maxRun+1)
	for name, c := range map[string]struct{ polls, rest, want string }{
		"a bad record among good ones":                {"axa", "", "a-a"},
		"bad records at the end":                      {"a xx", "", "a --"},
		"an error that passes":                        {"ax2ia", "", "a-2-a"},
		"what the author has blamed on the record":    {"ii", "", "--"},
		"an outage from the start":                    {"↓aa", "aa", "waits"},
		"an outage within a poll":                     {"aa↓a", "aa", "..waits"},
		"an outage after a poll":                      {"aa ↓", "", "aa waits"},
		"an outage among filtered records":            {"a ↓faf", "f", "a waits"},
		"the same from the start":                     {"↓faf", "f", "waits"},
		"a first record that fails":                   {"x", "", "waits"},
		"a first record that fails before a good one": {"x", "xa", "-"},
		"all new records fail":                        {"a " + many, "x", "a waits"},
		"all new records fail, one by one":            {"a " + many[1:] + " x", "", "a ---------- waits"},
		"a long run of bad records":                   {"a " + many + " x", "xxa", "a ----------- -"},
	} {
		s := newService()
		s.rest = c.rest
		var got []string
		for _, records := range strings.Fields(c.polls) {
			got = append(got, s.poll(records))
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: %q; want %q", name, got, c.want)
		}
	}
}

func TestOnlyDoubtfulRecordsAreAskedAgain(t *testing.T) {
	s := newService()
	if s.poll("xia"); s.calls["x"] != 1+retries || s.calls["i"] != 1 || s.calls["a"] != 1 || s.slept != allPauses {
		t.Errorf("calls: %v, with pauses of %s", s.calls, s.slept)
	}
}

func TestSteadyBadRecordsCostATenthOfTheTime(t *testing.T) {
	s := newService()
	for range 1000 {
		s.poll("xa")
		s.now = s.now.Add(time.Second)
	}
	if all := s.now.Sub(time.Unix(0, 0)); s.slept > allPauses+all/pauseShare || s.slept < all/pauseShare/2 {
		t.Errorf("pauses of %s within %s", s.slept, all)
	}
}

func TestAFunctionThatNeverGivesRowsGoesOnAfterAWhile(t *testing.T) {
	s := newService()
	first := s.poll("fxf")
	s.now = s.now.Add(rowlessAfter)
	if later := s.poll("fxf"); first != ".waits" || later != "-" {
		t.Errorf("%q at first, and %q later", first, later)
	}
}
