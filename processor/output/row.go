package output

import (
	"fmt"
	"slices"
	"strconv"

	"github.com/watershed-db/watershed/crdt"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Rows prints the rows of one answer.
type Rows struct {
	columns      *watershedv1.Columns
	keys, values [][]byte // names as JSON, with their colons
	hidden       int      // 2 if values have the names of the bounds, which are then left out
}

// NewRows returns a printer of rows with the given members.
func NewRows(c *watershedv1.Columns) *Rows {
	r := &Rows{columns: c, keys: labelsOf(c.GetKey()), values: labelsOf(besideFields(c.GetValues()))}
	if slices.Contains(c.GetValues(), "window_start") || slices.Contains(c.GetValues(), "window_end") {
		r.hidden = 2
	}
	return r
}

// besideFields returns the names of values in a row's JSON. As in sinks, the_ goes before one that a field of every row has.
func besideFields(values []string) []string {
	names := slices.Clone(values)
	for i, name := range names {
		if !slices.Contains([]string{"key", "revision", "complete", "retracted"}, name) {
			continue
		}
		names[i] = "the_" + name
		for n := 2; slices.Contains(values, names[i]); n++ {
			names[i] = fmt.Sprintf("the_%s_%d", name, n)
		}
	}
	return names
}

// check checks that a row has the expected number of members.
func (r *Rows) check(row *watershedv1.Row) error {
	if len(row.GetKey()) != len(r.keys) || !row.GetRetracted() && len(row.GetValues()) != len(r.values) {
		return fmt.Errorf("%w: internal error: a result row has %d key parts and %d values, but the result's column list has %d key parts and %d values", ErrRow, len(row.GetKey()), len(row.GetValues()),
			len(r.keys), len(r.values))
	}
	if (row.WindowStartMs == nil) != (row.WindowEndMs == nil) {
		return fmt.Errorf("%w: internal error: a result row must have both a window start and a window end, or neither", ErrRow)
	}
	return nil
}

// AppendJSON appends a row as one JSON object: window, key, values, revision, whether it is complete, and optionally the
// shard and generation. A retracted row has no values. It fails with ErrRow.
func (r *Rows) AppendJSON(b []byte, row *watershedv1.Row, shard bool) ([]byte, error) {
	if err := r.check(row); err != nil {
		return b, err
	}
	if r.hidden > 0 {
		b = append(b, `{"key":{`...)
	} else {
		b = append(appendBounds(b, row), `,"key":{`...)
	}
	b, err := appendMembers(b, r.keys, row.GetKey())
	b = append(b, '}')
	if err == nil && len(r.values) > 0 && !row.GetRetracted() {
		b, err = appendMembers(append(b, ','), r.values, row.GetValues())
	}
	b = strconv.AppendUint(append(b, `,"revision":`...), row.GetRevision(), 10)
	if row.GetRetracted() {
		b = append(b, `,"retracted":true`...)
	} else {
		b = strconv.AppendBool(append(b, `,"complete":`...), row.GetComplete())
	}
	if shard {
		if !slices.Contains(r.columns.GetValues(), "shard") {
			b = strconv.AppendUint(append(b, `,"shard":`...), uint64(row.GetShard()), 10)
		}
		if row.GetGeneration() != "" && !slices.Contains(r.columns.GetValues(), "generation") {
			b = crdt.AppendQuoted(append(b, `,"generation":`...), row.GetGeneration())
		}
	}
	return append(b, '}'), err
}

func appendMembers(b []byte, labels [][]byte, values []*watershedv1.Value) ([]byte, error) {
	for i, v := range values {
		value, err := toValue(v)
		if err != nil {
			return b, err
		}
		if i > 0 {
			b = append(b, ',')
		}
		b = value.AppendJSON(append(b, labels[i]...))
	}
	return b, nil
}

func appendBounds(b []byte, row *watershedv1.Row) []byte {
	if row.WindowEndMs == nil {
		return append(b, `{"window_start":null,"window_end":null`...)
	}
	b = append(b, `{"window_start":"`...)
	b = append(b, bound(row.GetWindowStartMs())...)
	b = append(b, `","window_end":"`...)
	b = append(b, bound(row.GetWindowEndMs())...)
	return append(b, '"')
}

// Names returns the names of what Values returns.
func (r *Rows) Names() []string {
	return slices.Concat([]string{"window_start", "window_end"}, r.columns.GetKey(), besideFields(r.columns.GetValues()), []string{"revision", "complete"})[r.hidden:]
}

// Values returns a row that is not retracted as flat columns. It fails with ErrRow.
func (r *Rows) Values(row *watershedv1.Row) ([]crdt.Value, error) {
	if err := r.check(row); err != nil {
		return nil, err
	}
	out := make([]crdt.Value, 2, 5+len(r.keys)+len(r.values))
	if row.WindowEndMs != nil {
		out[0], out[1] = Bound(row.GetWindowStartMs()), Bound(row.GetWindowEndMs())
	}
	for _, v := range slices.Concat(row.GetKey(), row.GetValues()) {
		value, err := toValue(v)
		if err != nil {
			return nil, err
		}
		out = append(out, value)
	}
	return append(out[r.hidden:], crdt.Int(int64(row.GetRevision())), crdt.Bool(row.GetComplete())), nil
}

// Header returns the titles of a table's columns.
func (r *Rows) Header() []string {
	out := append([]string{"WINDOW_START", "WINDOW_END"}, r.columns.GetKey()...)
	return append(append(out[r.hidden:], r.columns.GetValues()...), "REVISION", "COMPLETE")
}

// Cells returns a row as a table shows it. It fails with ErrRow.
func (r *Rows) Cells(row *watershedv1.Row) ([]string, error) {
	if err := r.check(row); err != nil {
		return nil, err
	}
	out := []string{"", ""}
	if row.WindowEndMs != nil {
		out = []string{bound(row.GetWindowStartMs()), bound(row.GetWindowEndMs())}
	}
	values := row.GetKey()
	if row.GetRetracted() {
		values = append(values[:len(values):len(values)], make([]*watershedv1.Value, len(r.values))...)
	} else {
		values = append(values[:len(values):len(values)], row.GetValues()...)
	}
	for i, v := range values {
		value, err := toValue(v)
		if err != nil {
			return nil, err
		}
		out = append(out, cell(value, row.GetRetracted() && i >= len(r.keys)))
	}
	complete := "no"
	switch {
	case row.GetRetracted():
		complete = "retracted"
	case row.GetComplete():
		complete = "yes"
	}
	return append(out[r.hidden:], strconv.FormatUint(row.GetRevision(), 10), complete), nil
}

func cell(v crdt.Value, gone bool) string {
	switch {
	case gone:
		return ""
	case v.Kind() != crdt.KindText:
		return string(v.AppendJSON(nil))
	case v.Text() == "" || v.Text() == "-" || v.Text() == "null":
		return strconv.Quote(v.Text())
	}
	return v.Text()
}
