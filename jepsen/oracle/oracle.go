// Package oracle computes what Watershed must print for a job and its logs, slowly and obviously.
//
// It is the second opinion of the tests and the demo, so it shares no code with what it judges: it imports the standard
// library and a YAML reader and nothing else. Where the product streams, it sorts; where the product accumulates, it
// keeps every value and adds them up as rationals; where the product interprets an expression, it is handed a Go
// function with the same meaning.
package oracle

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"math"
	"slices"
	"sort"
)

// Record is one record of a log. A caller must not change Value afterwards.
type Record struct {
	// Offset is its place in its partition; records of a partition are in ascending order, gaps are allowed.
	Offset int64
	// Value is the record as it was written: a JSON text or a CSV line, without a line end.
	Value []byte
	// LogTime is the log's timestamp in milliseconds since the epoch; with NoLogTime no event is ahead of it.
	LogTime int64
}

// NoLogTime is the Record.LogTime of a record whose log timestamp is not known.
const NoLogTime = math.MinInt64

// Partition is one partition of a topic in its origin region.
type Partition struct {
	Region, Topic string
	Number        int
	// Columns are the names of a CSV file's header; without them the job's declared columns apply.
	Columns []string
	Records []Record
}

// Source identifies what has its own watermark: one partition as one input of a job.
type Source struct {
	// Input is the position in the job's list of sources, from 0.
	Input         int
	Region, Topic string
	Partition     int
}

// Expr is an expression of a job file written in Go. It asks env for the value of a field, an aggregate or a derived
// member; one that is not there comes as an Absent value. An error means that the expression failed to evaluate.
type Expr func(env func(name string) Value) (Value, error)

// Stats counts the events by outcome, as `watershed run --stats` writes it, except for the seconds.
type Stats struct {
	Events      int64 `json:"events"`
	Filtered    int64 `json:"filtered"`
	Late        int64 `json:"late"`
	Implausible int64 `json:"implausible"`
	Invalid     int64 `json:"invalid"`
	Rows        int64 `json:"rows"`
}

// Row is one printed row.
type Row struct {
	// Start and End bound the window in milliseconds since the epoch; they mean nothing if Global is set.
	Start, End int64
	Global     bool
	// Line is the row's JSON object without a line end.
	Line []byte
	// Records is the number of records merged into the row, counted once per source of the job.
	Records int64
}

// Aside is a record that is in no row for a reason worth a side output.
type Aside struct {
	Source Source
	Offset int64
	// Reason is "filtered", "late", "implausible" or "invalid".
	Reason string
}

// Result is everything a job's output says.
type Result struct {
	// Rows are those that `having` lets through, in the order in which they are printed.
	Rows  []Row
	Stats Stats
	// Aside lists records source by source, in offset order.
	Aside []Aside
	// Filtered lists in the same way those that `where` leaves out.
	Filtered []Aside
}

// Bytes returns the rows as `watershed run` prints them: one line each.
func (r Result) Bytes() []byte {
	var out bytes.Buffer
	for _, row := range r.Rows {
		out.Write(row.Line)
		out.WriteByte('\n')
	}
	return out.Bytes()
}

// ErrNoExpr says that a job file holds an expression for which no Go function was given.
var ErrNoExpr = errors.New("no function for expression")

// Oracle answers for one job. It is safe for concurrent use: it is immutable.
type Oracle struct {
	job *job
}

// New reads a job file, loosely: it takes what it needs and does not validate the rest. Every expression that is not a
// plain field must be a key of exprs, spelled exactly as in the file; else the error is ErrNoExpr.
func New(file []byte, exprs map[string]Expr) (*Oracle, error) {
	j, err := parseJob(file, exprs)
	if err != nil {
		return nil, fmt.Errorf("read job: %w", err)
	}
	return &Oracle{job: j}, nil
}

// Run computes the rows and counts of whole logs, in any order of partitions.
func (o *Oracle) Run(logs []Partition) (Result, error) {
	return o.RunTo(logs, nil)
}

// RunTo computes the result for prefixes of logs: each source's records below its offset in points. A source that is not in
// points contributes none. With nil points it is Run.
func (o *Oracle) RunTo(logs []Partition, points map[Source]int64) (Result, error) {
	var res Result
	var events []*Event
	for input := range o.job.sources {
		for _, part := range logs {
			if part.Topic != o.job.sources[input].topic {
				continue
			}
			src := Source{Input: input, Region: part.Region, Topic: part.Topic, Partition: part.Number}
			counted, err := o.read(src, part, points, &res)
			if err != nil {
				return Result{}, err
			}
			events = append(events, counted...)
		}
	}
	rows, err := o.Rows(events)
	if err != nil {
		return Result{}, err
	}
	res.Rows, res.Stats.Rows = rows, int64(len(rows))
	return res, nil
}

// Rows returns the rows of these events alone that `having` lets through, in the order in which they are printed.
func (o *Oracle) Rows(events []*Event) ([]Row, error) {
	var rows []Row
	for _, b := range o.job.buckets(events) {
		row, shown, err := o.job.row(b)
		if err != nil {
			return nil, err
		}
		if shown {
			rows = append(rows, row)
		}
	}
	return rows, nil
}

// Event is a record that counts for at least one window.
type Event struct {
	time   int64
	source Source
	offset int64
	key    []Value
	keyID  string // equal for equal keys
	args   []Value
	spans  []span // the windows it counts for; for a session, its own [t, t+gap)
}

// Time returns the event time in milliseconds since the epoch.
func (e *Event) Time() int64 { return e.time }

// before is the total order of records that first and last use.
func (e *Event) before(f *Event) bool {
	a, b := e.source, f.source
	return cmp.Or(cmp.Compare(e.time, f.time), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Region, b.Region),
		cmp.Compare(a.Partition, b.Partition), cmp.Compare(e.offset, f.offset), cmp.Compare(a.Input, b.Input)) < 0
}

// read judges the records of one source in the order of its log.
func (o *Oracle) read(src Source, part Partition, points map[Source]int64, res *Result) ([]*Event, error) {
	reader := o.Reader(src, part.Columns)
	var counted []*Event
	for i, rec := range part.Records {
		if i > 0 && rec.Offset <= part.Records[i-1].Offset {
			return nil, fmt.Errorf("%s/%d: offset %d after %d", part.Topic, part.Number, rec.Offset,
				part.Records[i-1].Offset)
		}
		if points != nil && rec.Offset >= points[src] {
			break
		}
		res.Stats.Events++
		e, reason := reader.Read(rec)
		if e != nil {
			counted = append(counted, e)
		} else {
			res.setAside(Aside{Source: src, Offset: rec.Offset, Reason: reason})
		}
	}
	return counted, nil
}

// setAside lists and counts a record that is in no row.
func (r *Result) setAside(a Aside) {
	switch a.Reason {
	case "filtered":
		r.Stats.Filtered++
		r.Filtered = append(r.Filtered, a)
		return
	case "late":
		r.Stats.Late++
	case "implausible":
		r.Stats.Implausible++
	case "invalid":
		r.Stats.Invalid++
	}
	r.Aside = append(r.Aside, a)
}

// bucket is what one row is made of.
type bucket struct {
	span   span
	key    []Value
	events []*Event
}

// buckets puts every event into its windows, and orders the windows as rows are ordered.
func (j *job) buckets(events []*Event) []*bucket {
	var all []*bucket
	if j.window.kind == session {
		all = j.sessions(events)
	} else {
		type id struct {
			span span
			key  string
		}
		byID := map[id]*bucket{}
		for _, e := range events {
			for _, w := range e.spans {
				b := byID[id{w, e.keyID}]
				if b == nil {
					b = &bucket{span: w, key: e.key}
					byID[id{w, e.keyID}] = b
					all = append(all, b)
				}
				b.events = append(b.events, e)
			}
		}
	}
	slices.SortFunc(all, func(x, y *bucket) int {
		return cmp.Or(cmp.Compare(x.span.end, y.span.end), cmp.Compare(x.span.start, y.span.start), slices.CompareFunc(x.key, y.key, Value.compare))
	})
	for _, b := range all {
		sort.Slice(b.events, func(x, y int) bool { return b.events[x].before(b.events[y]) })
	}
	return all
}

// sessions sorts the events of every key by time and cuts where two neighbours are a gap or more apart.
func (j *job) sessions(events []*Event) []*bucket {
	byKey := map[string][]*Event{}
	for _, e := range events {
		byKey[e.keyID] = append(byKey[e.keyID], e)
	}
	var all []*bucket
	for _, of := range byKey {
		sort.Slice(of, func(x, y int) bool { return of[x].before(of[y]) })
		var b *bucket
		for _, e := range of {
			if b == nil || e.time >= b.span.end {
				b = &bucket{span: span{start: e.time}, key: e.key}
				all = append(all, b)
			}
			b.span.end = e.time + j.window.size
			b.events = append(b.events, e)
		}
	}
	return all
}
