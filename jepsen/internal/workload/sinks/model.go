package sinks

import (
	"encoding/json"
	"math"
	"math/big"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/oracle"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// model is what the whole logs say of a job's rows. It is safe for concurrent use.
type model struct {
	*job
	result oracle.Result
	rows   []row              // at the end
	events map[string][]event // that count, by key. They are in the order of their sources, and then of their offsets

	mu      sync.Mutex
	choices map[choice]sums
}

// event is a record that counts.
type event struct {
	source      int
	time, value int64
	watermark   int64 // of its source, before it
}

// row is a row's window, key and values.
type row struct {
	id         versions.ID // without a generation
	count, sum int64
}

func rowOf(v versions.Version) (row, error) {
	var values struct{ N, S int64 }
	err := json.Unmarshal([]byte(v.Text), &values)
	v.ID.Generation = ""
	return row{v.ID, values.N, values.S}, err
}

// newModel reads whole logs. added are the regions that the deployment has not had from the start.
func newModel(j *job, s *stream.Stream, logs []oracle.Partition, added []string) (*model, error) {
	o, err := j.oracle(s)
	if err != nil {
		return nil, err
	}
	result, err := o.Run(logs)
	if err != nil {
		return nil, err
	}
	m := &model{job: j, result: result, events: counted(s, logs, result, added), choices: map[choice]sums{}}
	for _, printed := range result.Rows {
		v, err := versions.Parse(printed.Line, "", 0)
		if err != nil {
			return nil, err
		}
		r, err := rowOf(v)
		if err != nil {
			return nil, err
		}
		m.rows = append(m.rows, r)
	}
	return m, nil
}

// span returns some units in milliseconds.
func span(s *stream.Stream, units float64) int64 {
	return int64(units * float64(s.Unit.Milliseconds()))
}

func originOf(log oracle.Partition, r oracle.Record) string {
	return stream.Origin(log.Region, log.Topic, log.Number, r.Offset)
}

// leftOut returns why records are in no row, by their origins.
func leftOut(result oracle.Result) map[string]string {
	reasons := map[string]string{}
	for _, a := range slices.Concat(result.Aside, result.Filtered) {
		reasons[stream.Origin(a.Source.Region, a.Source.Topic, a.Source.Partition, a.Offset)] = a.Reason
	}
	return reasons
}

// counted returns the events that the oracle has not left out, by key.
func counted(s *stream.Stream, logs []oracle.Partition, result oracle.Result, added []string) map[string][]event {
	outOfOrder := span(s, stream.OutOfOrderness)
	reasons, events := leftOut(result), map[string][]event{}
	for source, log := range logs {
		watermark := int64(math.MinInt64)
		if slices.Contains(added, log.Region) && len(log.Records) > 0 { // earlier windows were complete without it
			watermark = s.At(time.UnixMilli(log.Records[0].LogTime))
		}
		for _, r := range log.Records {
			e, timed := stream.Timed(r.Value, r.LogTime)
			if !timed {
				continue
			}
			if reasons[originOf(log, r)] == "" {
				events[keyOf(e.U)] = append(events[keyOf(e.U)], event{source, e.TS, e.V, watermark})
			}
			watermark = max(watermark, e.TS-outOfOrder)
		}
	}
	return events
}

// within returns the events of a row.
func (m *model) within(id versions.ID) []event {
	return slices.DeleteFunc(slices.Clone(m.events[id.Key]), func(e event) bool {
		return m.window != global && (e.time < id.Start || e.time >= id.End)
	})
}

// maxSearched bounds the events of a row among which possible searches. With more, nearly every sum is possible.
const maxSearched = 150

// possible reports whether the logs allow a version. A shard reads each source in order, so a version has the first events of each.
// A complete one has at least those before which their source's watermark was below the window's end (docs/concepts/event-time.md).
func (m *model) possible(r row, complete bool) bool {
	events := m.within(r.id)
	needed := func(e event) bool { return complete && e.watermark < r.id.End }
	if r.count < 1 || r.count > int64(len(events)) {
		return false
	}
	if len(events) > maxSearched {
		return r.count >= int64(len(slices.DeleteFunc(events, func(e event) bool { return !needed(e) })))
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	c := choice{r.id, complete}
	if m.choices[c] == nil {
		m.choices[c] = prefixSums(events, needed)
	}
	return m.choices[c].has(r.count, r.sum)
}

// choice names the choices of events that a row's complete versions have, or all its versions.
type choice struct {
	id       versions.ID
	complete bool
}

// sums has, for each number of events, the set of their possible sums as bits.
type sums []big.Int

// lift makes every value of an event positive, so that a sum can number a bit.
const lift = 20

func (s sums) has(count, sum int64) bool {
	bit := sum + count*lift
	return bit >= 0 && s[count].Bit(int(bit)) == 1
}

// prefixSums returns the sums of all ways to take the first events of each source, if no needed one is left out.
func prefixSums(events []event, needed func(event) bool) sums {
	// open are the ways that have taken all events of the current source so far, and ended those that take no more of it.
	open, ended := make(sums, len(events)+1), make(sums, len(events)+1)
	open[0].SetInt64(1)
	for i, e := range events {
		if !needed(e) {
			ended.add(open)
		}
		for n := i; n >= 0; n-- {
			open[n+1].Lsh(&open[n], uint(e.value+lift))
		}
		open[0].SetInt64(0)
		if i+1 == len(events) || events[i+1].source != e.source {
			open.add(ended)
			clear(ended)
		}
	}
	return open
}

func (s sums) add(more sums) {
	for n := range s {
		s[n].Or(&s[n], &more[n])
	}
}
