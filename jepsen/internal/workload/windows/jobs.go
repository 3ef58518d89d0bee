package windows

import (
	"fmt"
	"math/rand/v2"
	"strings"

	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/oracle"
)

// gridFormat is the first shard format with cumulative windows, offsets, and steps that don't divide their window.
const gridFormat = 5

// job is a job that reads the stream. Its times are in milliseconds.
type job struct {
	name, file string
	key        string // the field of the events
	retention  int64
	// expiring is the length of its tumbling windows if retention removes them during the test, and otherwise 0.
	expiring int64
	oracle   *oracle.Oracle
}

// shape is how a job divides time, in units of the stream.
type shape struct {
	kind                string
	size, every, offset float64
	lateness, retention float64
}

// shapes returns one shape of each kind that a format allows.
func shapes(r *rand.Rand, format int) []shape {
	all := []shape{
		{kind: "tumbling", size: oneOf(r, 1.0, 2, 5)},
		{kind: "hopping", size: oneOf(r, 4.0, 6), every: 2},
		{kind: "session", size: oneOf(r, 0.3, 0.6)},
		{kind: "global"},
	}
	if format >= gridFormat {
		all[0].offset, all[1].size = oneOf(r, 0, 0.7), oneOf(r, 4.0, 5, 6)
		all = append(all, shape{kind: "cumulative", size: 6, every: oneOf(r, 2.0, 3)})
	}
	for i := range all {
		all[i].lateness, all[i].retention = oneOf(r, 0.0, 1, 3), stream.Forever
	}
	r.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return append([]shape{{kind: "tumbling", size: 1, lateness: oneOf(r, 0.0, 1), retention: 2}}, all...)
}

func oneOf[T any](r *rand.Rand, choices ...T) T { return choices[r.IntN(len(choices))] }

// section returns the shape's lines of a job file.
func (h shape) section(s *stream.Stream) string {
	if h.kind == "global" {
		return "window: {global: true}\n"
	}
	window := h.kind + ": " + s.Span(h.size)
	if h.every != 0 {
		window += ", every: " + s.Span(h.every)
	}
	if h.offset != 0 {
		window += ", offset: " + s.Span(h.offset)
	}
	return fmt.Sprintf("window: {%s}\nallowed_lateness: %s\nretention: %s\n", window, s.Span(h.lateness), s.Span(h.retention))
}

// having shows a row, and may hide it again when further records come.
const having = "s > 60"

// newJobs returns n jobs. They take the shapes in turn.
func newJobs(r *rand.Rand, s *stream.Stream, n, format int) (jobs []*job, err error) {
	exprs := stream.Exprs()
	exprs[having] = func(env func(string) oracle.Value) (oracle.Value, error) {
		sum, err := env("s").AsInt()
		return oracle.MakeBool(sum > 60), err
	}
	var left []shape
	for i := range n {
		if len(left) == 0 {
			left = shapes(r, format)
		}
		j := newJob(r, s, i+1, left[0])
		j.oracle, err = oracle.New([]byte(j.file), exprs)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", j.name, err)
		}
		jobs, left = append(jobs, j), left[1:]
	}
	return jobs, nil
}

func newJob(r *rand.Rand, s *stream.Stream, number int, h shape) *job {
	unit := float64(s.Unit.Milliseconds())
	j := &job{name: fmt.Sprintf("%s-%d", h.kind, number), key: "k", retention: int64(h.retention * unit)}
	switch {
	case h.retention < stream.Forever:
		j.name, j.expiring = fmt.Sprintf("expiring-%d", number), int64(h.size*unit)
	case h.kind == "global":
		j.key, j.retention = oneOf(r, "k", "u"), 0
	case h.kind == "session":
		j.key = "u"
	}
	aggregates := []string{"n: count()", "s: sum(v)"}
	for _, a := range []string{"total: sum(f)", "users: distinct(u)", "least: min(f), most: max(v)", "earliest: first(id), latest: last(id)"} {
		if r.IntN(2) == 0 {
			aggregates = append(aggregates, a)
		}
	}
	j.file = "name: " + j.name + "\n" + s.Source("key: ["+j.key+"]", "aggregates: {"+strings.Join(aggregates, ", ")+"}") + h.section(s)
	if r.IntN(3) == 0 {
		j.file += `having: "` + having + "\"\n"
	}
	if r.IntN(2) == 0 { // queries must not call a window complete that sinks would get as partial
		j.file += "emit: {unreachable: {partial: 2s}}\n"
	}
	return j
}
