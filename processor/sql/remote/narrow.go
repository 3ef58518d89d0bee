package remote

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/apivalue"
	"github.com/watershed-db/watershed/processor/sql/query"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// selection returns the selection of a key's rows in the windows that a scan asks for.
func (j *job) selection(s query.Scan, key []*watershedv1.KeyFilter) *watershedv1.Selection {
	bounds := s.Bounds
	sel := &watershedv1.Selection{Job: j.name, Stage: j.stage, Region: cmp.Or(s.Region, j.region), Key: key, OmitPoints: true, EdgesOnly: s.EdgesOnly}
	if ms, ok := query.Millis(bounds[windowStart].Low); ok {
		sel.FromMs = &ms
	}
	if ms, ok := query.Millis(bounds[windowStart].High); ok {
		sel.ToMs = new(ms + 1)
	}
	if ms, ok := query.Millis(bounds[windowEnd].High); ok && (sel.ToMs == nil || ms < sel.GetToMs()) {
		sel.ToMs = &ms // a window starts before it ends
	}
	if ms, ok := query.Millis(bounds[windowEnd].Low); ok {
		sel.EndsAfterMs = new(ms - 1)
	}
	isGiven := len(key) > 0 && key[0].GetName() == j.listed.GetKey()[0]
	if !isGiven && j.sortsByFirstMember() {
		sel.LeastKey, sel.GreatestKey = boundMessage(bounds[firstKey].Low), boundMessage(bounds[firstKey].High)
	}
	return sel
}

// sortsByFirstMember reports whether the node holds the first member of the key as a query compares it.
func (j *job) sortsByFirstMember() bool {
	if len(j.listed.GetKey()) == 0 || j.isUntyped(firstKey) || len(j.listed.GetKeyTypes()) == 0 {
		return false
	}
	kind := j.columns[firstKey].Type.Kind
	return kind == sqltype.Int || kind == sqltype.Text
}

func boundMessage(v crdt.Value) *watershedv1.Value {
	if v.IsNull() {
		return nil
	}
	return message(v)
}

// stored returns the values that member i of the key can have within bounds, as the node stores them. It returns nil for any.
func (j *job) stored(bounds []query.Bound, i int) []crdt.Value {
	values := bounds[firstKey+i].Values
	if typeAt(j.listed.GetKeyTypes(), i).GetKind() == watershedv1.ColumnType_KIND_ANY {
		return spellings(values)
	}
	return values
}

// wholeKeys returns the keys within bounds, and reports whether there are at most maxKeys.
func (j *job) wholeKeys(bounds []query.Bound) (keys [][]*watershedv1.KeyFilter, ok bool) {
	keys = append(keys, nil)
	for i, name := range j.listed.GetKey() {
		values := j.stored(bounds, i)
		if values == nil && i > 0 && i == len(j.listed.GetKey())-1 && j.listed.GetSelected() && !j.listed.GetHidesKey() { // the source's key finds a select's rows
			break
		}
		if values == nil || len(keys)*len(values) > maxKeys {
			return nil, false
		}
		var longer [][]*watershedv1.KeyFilter
		for _, key := range keys {
			for _, v := range values {
				longer = append(longer, append(slices.Clip(key), exactly(name, v)))
			}
		}
		keys = longer
	}
	return keys, true
}

// filters returns a filter for each member of the key that has one value within bounds.
func (j *job) filters(bounds []query.Bound) (key []*watershedv1.KeyFilter) {
	for i, name := range j.listed.GetKey() {
		switch values := j.stored(bounds, i); {
		case len(bounds[firstKey+i].Values) != 1:
		case len(values) == 1:
			key = append(key, exactly(name, values[0]))
		case values[1].Kind() != crdt.KindDecimal: // the node takes a text for the integer, float or boolean that it spells, too
			key = append(key, &watershedv1.KeyFilter{Name: name, Value: apivalue.Of(values[0])})
		}
	}
	return key
}

func exactly(name string, v crdt.Value) *watershedv1.KeyFilter {
	return &watershedv1.KeyFilter{Name: name, Value: message(v), Exact: true}
}

// message returns a key's value for a request. A decimal goes without its nearest float: where keys can't be decimals, as in
// tables, that would find another key's rows once more. It is read as null there, which no bound allows.
func message(v crdt.Value) *watershedv1.Value {
	m := apivalue.Of(v.Canonical())
	if m.GetDecimal() != "" {
		m.Kind = nil
	}
	return m
}
