package compose

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"runtime/debug"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/sql/query"
)

var (
	every = flag.Int("every", 0, "run only one in so many of the combinations of several operators")
	only  = flag.String("way", "", "run only the ways whose names contain this, such as 'as a view in UTC'")
)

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
	oid  uint32 // of its type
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

// compare returns how a result differs from PostgreSQL's, or nil.
func (r result) compare(want result) error {
	if !slices.Equal(r.columns, want.columns) {
		return fmt.Errorf("the columns and their types' oids are %v, want %v", r.columns, want.columns)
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
		return nil
	}
	lines = lines[:min(len(lines), 6)]
	if r.notes != nil {
		lines = append(lines, r.notes.Error())
	}
	return fmt.Errorf("%d rows, want %d, such as\n%s", len(r.rows), len(want.rows), strings.Join(lines, "\n"))
}

func TestOperatorsCompose(t *testing.T) {
	step := cmp.Or(*every, sampled)
	if *every == 0 && os.Getenv(long.Env) == "1" {
		step = 1
	}
	defer debug.SetGCPercent(debug.SetGCPercent(400)) // translations make much garbage, and the heap is small
	postgres, rejected, topics := startOracle(t), readLimits(t), writeTopics(t)
	runners := lists.Map(zones, func(zone string) *runner {
		return &runner{zone: zone, topics: topics, deployment: startDeployment(t), firstViews: map[string][]byte{}}
	})
	all := combinations()
	ran, empty := 0, 0
	for _, c := range all {
		if len(c) > 1 && c.hash()%step != 0 {
			continue
		}
		t.Run(c.String(), func(t *testing.T) {
			ran++
			outcomes := make([][]outcome, len(runners))
			var wg sync.WaitGroup
			defer wg.Wait()
			for i, r := range runners {
				want := postgres.result(t, c, r.zone)
				if len(want.rows) == 0 {
					empty++
				}
				wg.Go(func() { outcomes[i] = r.tryAll(t.Context(), c, want) })
			}
			wg.Wait()
			report(t, c, slices.Concat(outcomes...), rejected)
		})
	}
	rejected.report(t, ran == len(all) && *only == "")
	if ran >= sampled && empty > ran*len(zones)/10 {
		t.Errorf("%d results of %d combinations are empty, and so show little", empty, ran)
	}
}

// outcome is what has come of one way in one zone.
type outcome struct {
	way
	zone string
	err  error // a rejection, a failure, or how the result differs
}

func (o outcome) String() string { return o.name + " in " + o.zone }

// tryAll runs a combination in each way.
func (r *runner) tryAll(ctx context.Context, c combination, want result) (outcomes []outcome) {
	r.results = map[string]result{}
	for _, w := range ways {
		o := outcome{way: w, zone: r.zone}
		if len(c) < w.depth || !strings.Contains(o.String(), *only) {
			continue
		}
		got, err := w.run(r, ctx, c)
		if err == nil {
			err = got.compare(want)
		}
		o.err = err
		outcomes = append(outcomes, o)
	}
	return outcomes
}

// report fails once for each thing that is wrong with a combination, and notes its rejections.
func report(t *testing.T, c combination, outcomes []outcome, rejected *rejections) {
	failed := map[string][]string{}
	for _, o := range outcomes {
		if _, ok := errors.AsType[rejection](o.err); ok {
			rejected.add(o.way, c, o.err)
		} else if o.err != nil {
			failed[o.err.Error()] = append(failed[o.err.Error()], o.String())
		}
	}
	for _, wrong := range lists.SortedKeys(failed) {
		t.Errorf("%s: %s", strings.Join(failed[wrong], ", "), wrong)
	}
	if len(failed) > 0 {
		t.Log(c.text(0, len(c), "events"))
	}
}
