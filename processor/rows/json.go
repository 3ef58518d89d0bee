package rows

import (
	"encoding/json/jsontext"
	"strconv"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/plan"
)

// JSON writes the rows of a stage.
type JSON struct {
	keys, values [][]byte           // the names of a row's members, each with its colon
	instant      bool               // a row has a time, and no window or revision
	boundless    bool               // see plan.Stage.HidesBounds
	documents    []sinks.FlatColumn // nil, or one for each value
}

// NewJSON returns what writes the rows of a stage.
func NewJSON(s *plan.Stage) *JSON {
	keys, values := s.Labels()
	_, instant := s.Body.(*plan.Fold)
	j := &JSON{keys: keys, values: values, instant: instant, boundless: s.HidesBounds()}
	if documents := s.Documents(); documents != nil {
		j.documents = lists.Map(s.ValueColumns(), func(c plan.RowColumn) sinks.FlatColumn {
			found, _ := lists.Find(documents, func(d sinks.FlatColumn) bool { return d.From == c.Name })
			return found
		})
	}
	return j
}

// WithoutDocuments returns what quotes all texts, as readers get them.
func (j JSON) WithoutDocuments() *JSON {
	j.documents = nil
	return &j
}

// AppendRow appends r as one JSON object: its window, key, aggregates and derived values, and where asked for, its
// revision and whether it is complete.
func (j *JSON) AppendRow(b []byte, r *Row, revision bool) []byte {
	if j.instant {
		return j.appendInstant(b, r)
	}
	if j.boundless {
		b = append(b, `{"key":`...)
	} else {
		b = append(appendBounds(b, r), `,"key":`...)
	}
	return j.appendValues(j.AppendKey(b, r.KeyValues), r, revision)
}

// appendInstant appends a row whose Start and End are both its time.
func (j *JSON) appendInstant(b []byte, r *Row) []byte {
	b = appendTime(append(b, `{"time":"`...), r.End)
	return j.appendValues(j.AppendKey(append(b, `","key":`...), r.KeyValues), r, false)
}

// appendValues appends what follows the key in a row.
func (j *JSON) appendValues(b []byte, r *Row, revision bool) []byte {
	for i, v := range r.Values {
		b = append(b, ',')
		b = append(b, j.values[i]...)
		b = j.AppendValue(b, i, v)
	}
	if revision {
		b = append(b, `,"revision":`...)
		b = strconv.AppendUint(b, r.Revision, 10)
		b = append(b, `,"complete":`...)
		b = strconv.AppendBool(b, r.Complete)
	}
	return append(b, '}')
}

// AppendValue appends the value at a position among a row's. A document has no white space, and one that is no JSON is quoted.
func (j *JSON) AppendValue(b []byte, position int, v crdt.Value) []byte {
	if j.documents == nil || !j.documents[position].HasJSON() {
		return v.AppendJSON(b)
	}
	from := len(b)
	b = AppendAsDocument(b, &j.documents[position], v)
	document := jsontext.Value(b[from:])
	if document.Compact() != nil {
		return v.AppendJSON(b[:from])
	}
	return append(b[:from], document...)
}

// AppendRetraction appends the JSON object that takes back a row: its window, key, and the revision that caused it.
func (j *JSON) AppendRetraction(b []byte, r *Row) []byte {
	b = append(appendBounds(b, r), `,"key":`...)
	return appendRetracted(j.AppendKey(b, r.KeyValues), r)
}

// appendRetracted appends what follows the key in a retraction.
func appendRetracted(b []byte, r *Row) []byte {
	b = append(b, `,"revision":`...)
	b = strconv.AppendUint(b, r.Revision, 10)
	return append(b, `,"retracted":true}`...)
}

// AppendSent appends r as sinks get it: with its revision, and as a retraction if it is Hidden.
func (j *JSON) AppendSent(b []byte, r *Row) []byte {
	if r.Hidden {
		return j.AppendRetraction(b, r)
	}
	return j.AppendRow(b, r, true)
}

// Printer is AppendSent for many rows of one stage in turn: it formats the bounds once for the rows of a window.
type Printer struct {
	start, end int64
	head       []byte // of a row of that window, up to its key
}

// Append appends the JSON of r and of its key to b, and returns the new b and those two parts of it. They may overlap.
func (p *Printer) Append(j *JSON, b []byte, r *Row) (_, row, key []byte) {
	from := len(b)
	if j.instant {
		b = j.AppendSent(b, r)
		to := len(b)
		b = j.AppendKey(b, r.KeyValues)
		return b, b[from:to:to], b[to:len(b):len(b)]
	}
	if p.head == nil || r.Start != p.start || r.End != p.end {
		p.start, p.end, p.head = r.Start, r.End, append(appendBounds(p.head[:0], r), `,"key":`...)
	}
	b = j.AppendKey(append(b, p.head...), r.KeyValues)
	to := len(b)
	if r.Hidden {
		b = appendRetracted(b, r)
	} else {
		b = j.appendValues(b, r, true)
	}
	return b, b[from:len(b):len(b)], b[from+len(p.head) : to : to]
}

// AppendKey appends a row's key as a JSON object: its members in declared order.
func (j *JSON) AppendKey(b []byte, key []crdt.Value) []byte {
	b = append(b, '{')
	for i, v := range key {
		if i > 0 {
			b = append(b, ',')
		}
		b = append(b, j.keys[i]...)
		b = v.AppendJSON(b)
	}
	return append(b, '}')
}

func appendBounds(b []byte, r *Row) []byte {
	if r.Global() {
		return append(b, `{"window_start":null,"window_end":null`...)
	}
	b = append(b, `{"window_start":"`...)
	b = appendTime(b, r.Start)
	b = append(b, `","window_end":"`...)
	b = appendTime(b, r.End)
	return append(b, '"')
}

// Event times lie in the years 1 to 9999, which is what other programs read; a window that reaches beyond is printed up to there.
const (
	firstBound = -62135596800000 // 0001-01-01T00:00:00Z
	lastBound  = 253402300799999 // 9999-12-31T23:59:59.999Z
)

// appendTime appends ms as RFC 3339 in UTC, with milliseconds only where they are not zero.
func appendTime(b []byte, ms int64) []byte {
	ms = min(max(ms, firstBound), lastBound)
	layout := time.RFC3339 // which package time writes in a quarter of the time that another one takes
	if ms%1000 != 0 {
		layout = "2006-01-02T15:04:05.000Z"
	}
	return time.UnixMilli(ms).UTC().AppendFormat(b, layout)
}

// Bounds returns the start and end of the row's window as its JSON has them: within the years 1 to 9999.
func (r *Row) Bounds() (start, end time.Time) {
	at := func(ms int64) time.Time { return time.UnixMilli(min(max(ms, firstBound), lastBound)).UTC() }
	return at(r.Start), at(r.End)
}
