package compose

import (
	"cmp"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/sql/query"
)

var every = flag.Int("every", 0, "run only one in so many of the combinations of several operators")

// sampled is the default of -every without WATERSHED_LONG.
const sampled = 100

// result is what a combination gives.
type result struct {
	columns []column
	rows    []string
	notes   error // what may explain missing rows
}

type column struct {
	name string
	oid  uint32 // of its type; 0 if that is not known
}

// line returns a row as a text that is the same for equal values.
func line(row []crdt.Value) string {
	return strings.Join(lists.Map(row, func(v crdt.Value) string {
		if ms, isTime := query.Millis(v); isTime {
			v = query.Time(ms)
		}
		return string(v.AppendJSON(nil))
	}), " ")
}

// differs returns how a result differs from PostgreSQL's, or "".
func (r result) differs(want result) string {
	if !slices.EqualFunc(r.columns, want.columns, func(a, b column) bool { return a.name == b.name && cmp.Or(a.oid, b.oid) == b.oid }) {
		return fmt.Sprintf("the columns and their types' oids are %v, want %v", r.columns, want.columns)
	}
	surplus := map[string]int{}
	for _, row := range r.rows {
		surplus[row]++
	}
	for _, row := range want.rows {
		surplus[row]--
	}
	var lines []string
	for _, row := range lists.SortedKeys(surplus) {
		if surplus[row] != 0 {
			lines = append(lines, fmt.Sprintf("%+d %s", surplus[row], row))
		}
	}
	if lines == nil {
		return ""
	}
	lines = lines[:min(len(lines), 6)]
	if r.notes != nil {
		lines = append(lines, r.notes.Error())
	}
	return fmt.Sprintf("%d rows, want %d, such as\n%s", len(r.rows), len(want.rows), strings.Join(lines, "\n"))
}

func TestOperatorsCompose(t *testing.T) {
	step := cmp.Or(*every, sampled)
	if *every == 0 && os.Getenv(long.Env) == "1" {
		step = 1
	}
	postgres, rejected := startOracle(t), readLimits(t)
	r := &runner{topics: writeTopics(t), deployment: startDeployment(t), firstViews: map[string][]byte{}}
	all := combinations()
	ran, empty := 0, 0
	for _, c := range all {
		if len(c) > 1 && c.hash()%step != 0 {
			continue
		}
		t.Run(c.String(), func(t *testing.T) {
			ran++
			r.results = map[string]result{}
			for _, zone := range zones {
				want := postgres.result(t, c, zone)
				if len(want.rows) == 0 {
					empty++
				}
				if !t.Failed() { // one zone's differences are enough
					r.check(t, c, zone, want, rejected)
				}
			}
		})
	}
	rejected.report(t, ran == len(all))
	if ran >= sampled && empty > ran*len(zones)/10 {
		t.Errorf("%d results of %d combinations are empty, and so show little", empty, ran)
	}
}

// check runs a combination in each way.
func (r *runner) check(t *testing.T, c combination, zone string, want result, rejected *rejections) {
	failed := map[string][]string{} // the ways, by what is wrong
	for _, w := range ways {
		if len(c) < w.depth || (zone != "UTC" && w.limits != "Queries") {
			continue
		}
		got, err := w.run(r, t.Context(), c, zone)
		if _, ok := errors.AsType[rejection](err); ok {
			rejected.add(w, c, err)
		} else if err != nil {
			failed[err.Error()] = append(failed[err.Error()], w.name)
		} else if diff := got.differs(want); diff != "" {
			failed[diff] = append(failed[diff], w.name)
		}
	}
	for _, wrong := range lists.SortedKeys(failed) {
		t.Errorf("in %s, %s: %s", zone, strings.Join(failed[wrong], ", "), wrong)
	}
	if len(failed) > 0 {
		t.Log(c.text(0, len(c), "events"))
	}
}
