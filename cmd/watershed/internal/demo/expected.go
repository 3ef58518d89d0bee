package demo

import (
	"fmt"
	"maps"
	"math"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/jepsen/oracle"
)

// The outcomes of a record, as indexes of workload.Counts. Every record has exactly one.
const (
	counted = iota
	filtered
	late
	implausible
	invalid
)

// outcomeOf maps the oracle's reasons to outcomes.
var outcomeOf = map[string]int{"": counted, "filtered": filtered, "late": late, "implausible": implausible, "invalid": invalid}

type env = func(name string) oracle.Value

// expressions are those of the job file, written in Go for the oracle.
var expressions = map[string]oracle.Expr{
	"fare > 0":             positive("fare"),
	"requests > 0":         positive("requests"),
	"geohash(lat, lon, 6)": func(e env) (oracle.Value, error) { return oracle.Geohash(e("lat"), e("lon"), cellLetters) },
	"requests / max(drivers, 1)": func(e env) (oracle.Value, error) {
		requests, err := e("requests").AsFloat()
		if err != nil {
			return oracle.Value{}, err
		}
		drivers, err := e("drivers").AsFloat()
		return oracle.MakeFloat(requests / max(drivers, 1)), err
	},
}

func positive(name string) oracle.Expr {
	return func(e env) (oracle.Value, error) {
		x, err := e(name).AsFloat()
		return oracle.MakeBool(x > 0), err
	}
}

// expected collects the rows that follow from what was sent. It keeps a window's events only until the window is final in all sources, so
// they take memory for about ten seconds of traffic, however long the demo runs. It is safe for concurrent use.
type expected struct {
	oracle *oracle.Oracle

	mu     sync.Mutex
	final  map[*source]int64         // up to when each source's windows are final
	events map[int64][]*oracle.Event // by the end of their window
	rows   rowSet                    // of the windows that are final
}

func newExpected() (*expected, error) {
	o, err := oracle.New(surgeJob, expressions)
	if err != nil {
		return nil, err
	}
	return &expected{oracle: o, final: map[*source]int64{}, events: map[int64][]*oracle.Event{}, rows: rowSet{}}, nil
}

// follow makes windows wait for a source. All sources are followed before the first add.
func (x *expected) follow(s *source) {
	input := slices.Index(topics, s.topic)
	s.reader = x.oracle.Reader(oracle.Source{Input: input, Region: s.region, Topic: s.topic, Partition: int(s.partition)}, nil)
	x.final[s] = math.MinInt64
}

// add takes the events that a source has just read, and computes the rows of the windows that have become final.
func (x *expected) add(s *source, events []*oracle.Event) error {
	rows, err := x.oracle.Rows(x.exchange(s, events)) // without the lock, or all sources would wait
	if err != nil {
		return err
	}
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, r := range rows {
		if err := x.rows.add(fmt.Appendf(r.Line[:len(r.Line)-1], `,"revision":%d,"complete":true}`, r.Records)); err != nil {
			return err
		}
	}
	return nil
}

// exchange keeps a source's new events, and gives up those of final windows.
func (x *expected) exchange(s *source, events []*oracle.Event) (due []*oracle.Event) {
	x.mu.Lock()
	defer x.mu.Unlock()
	for _, e := range events {
		end := windowEnd(e.Time())
		x.events[end] = append(x.events[end], e)
	}
	x.final[s] = s.reader.Final()
	final := slices.Min(slices.Collect(maps.Values(x.final)))
	for end, of := range x.events {
		if end <= final {
			due = append(due, of...)
			delete(x.events, end)
		}
	}
	return due
}

func windowEnd(t int64) int64 { return t - t%windowSize + windowSize }
