package column

import (
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/times"
)

// maxNested bounds the bytes of a nested value. The names of a row's members can make it much longer than its record.
const maxNested = expr.MaxValue

// ValueBytes is what a value counts for against a limit, besides its text.
const ValueBytes = 10

// Written finds fields as the record that was decoded last has them.
type Written struct {
	decoder  decode.Decoder
	paths    [][]string // by field; nil for one that is not in the value
	record   []byte
	document decode.Described // of the record; zero until it is asked for
}

// Reset begins a record that a decoder has read. paths are by field.
func (w *Written) Reset(decoder decode.Decoder, paths [][]string, record []byte) {
	*w = Written{decoder: decoder, paths: paths, record: record}
}

// find returns no document for a field that the record lacks. w may be nil.
func (w *Written) find(field int) (_ decode.Described, err error) {
	if w == nil || w.paths[field] == nil {
		return decode.Described{}, nil
	}
	if w.document.Document == nil {
		w.document, err = decode.DocumentOf(w.decoder, w.record)
	}
	return w.document.Find(w.paths[field]...), err
}

// ReadFrom tells the conversions where their fields are written.
func (all Conversions) ReadFrom(w *Written) {
	for i := range all {
		all[i].written = w
	}
}

// openNested gives a conversion those of its column's parts.
func (c *conversion) openNested(in *plan.Input, f plan.Field) {
	c.mistyped = in.Reading.Mistyped
	c.column.Nested = f.Nested
	c.tooLarge = crdt.Unusable(fmt.Sprintf("more than %d bytes", maxNested))
	c.signedZeros = in.Reading.As.SignedZeros && f.Type == plan.Float
	c.rereads = f.Nested != nil || c.signedZeros || (c.mistyped != "" && f.Type != plan.Untyped)
	if f.Nested == nil {
		return
	}
	c.exact = c.exact || f.Nested.Form == plan.NumericForm
	c.places = make(map[string]int)
	for i, part := range f.Nested.Parts {
		c.places[part.Name] = i
		c.parts = append(c.parts, newConversion(in, 0, plan.Field{Type: part.Type, Precision: part.Precision, Scale: part.Scale, Nested: part.Nested}))
	}
	c.clock, _ = input.NewClock(f.Nested.Clock) // the job's parser has checked it
}

// reread converts a field that may have to be looked at as it is written.
func (c *conversion) reread(v *crdt.Value, state *decode.State) {
	if c.signedZeros && c.isMinusZero(*v) {
		*v = decode.MinusZero()
	}
	if c.column.Nested == nil && (v.Kind() == plainKinds[c.column.Type] || v.IsNull()) {
		return
	}
	if c.column.Nested == nil && c.column.Type != plan.Text {
		*v = c.orNull(c.single(*v))
	} else if d, err := c.written.find(c.slot); err != nil {
		*v = crdt.Unusable(err.Error())
	} else if d.Document != nil {
		*v = c.orNull(c.whole(d))
	} else if c.column.Nested == nil { // of an exploded element
		*v = c.orNull(c.single(*v))
	} else {
		return
	}
	*state = StateOf(*v)
}

// isMinusZero reports whether a field of floats is written as -0. A value can't tell.
func (c *conversion) isMinusZero(v crdt.Value) bool {
	if v.IsNull() || c.single(v) != crdt.Float(0) {
		return false
	}
	d, err := c.written.find(c.slot)
	return err == nil && d.HasMinus()
}

// StateOf returns the state of a field that has a value.
func StateOf(v crdt.Value) decode.State {
	if v.IsUnusable() {
		return decode.Unusable
	}
	return decode.Present
}

// whole returns a document as a value of the column. One part that does not fit makes all of it unusable.
func (c *conversion) whole(d decode.Described) crdt.Value {
	if c.database.apply {
		d = d.WholeDecimal()
	}
	v, n := d.Value(), c.column.Nested
	switch {
	case v.IsNull():
		return v
	case n == nil:
		return c.plain(d.Single(c.column.Type == plan.Decimal || c.column.Type == plan.Integer))
	case n.Form == plan.JSONForm && c.database.isQuoted(d):
		return d.Unquoted()
	case n.Form == plan.JSONForm:
		return d.Compact(nil)
	case n.Form == plan.RowForm && d.IsObject():
		return c.row(d)
	case n.Form == plan.MapForm && d.IsObject():
		return c.entries(d)
	case n.Form == plan.ArrayForm && d.IsArray():
		return c.array(d)
	case n.Form == plan.NumericForm:
		return c.numeric(d.Single(true).Value())
	case n.Form == plan.TimeForm, n.Form == plan.MicroTimeForm, n.Form == plan.DateForm:
		return c.time(d.Time())
	case v.IsUnusable():
		return c.refuse(v.Text())
	case slices.Contains(plan.DatabaseForms, n.Form):
		return c.ofDatabase(d)
	}
	return c.refuse("a single value")
}

// plain is whole for a column that is not nested.
func (c *conversion) plain(d decode.Document) crdt.Value {
	v := d.Value()
	if c.mistyped != "" && c.column.Type == plan.Text && v.Kind() != crdt.KindText {
		return d.Compact(expr.FloatText)
	}
	v = c.single(v)
	if c.signedZeros && v == crdt.Float(0) && d.HasMinus() {
		return decode.MinusZero()
	}
	return v
}

func (c *conversion) numeric(v crdt.Value) crdt.Value {
	switch {
	case v.IsUnusable():
		return c.refuse(v.Text())
	case v.Kind() == crdt.KindText:
		return c.spelled(v)
	}
	if number, ok := v.AsDecimal(); ok {
		return number
	}
	return c.refuse("no number")
}

// part is whole for a part of a nested value, whose size so far it adds to.
func (c *conversion) part(of decode.Described, d decode.Document, name string, size *int) crdt.Value {
	v := c.orNull(c.whole(of.Part(name, d)))
	if v.IsUnusable() {
		if text, ok := c.specialPart(of.Part(name, d)); ok {
			v = text
		}
	}
	*size += len(name) + ValueBytes + len(v.Text())
	switch {
	case v == c.tooLarge || *size > maxNested:
		return c.tooLarge
	case v.IsUnusable() && name != "":
		return crdt.Unusable(fmt.Sprintf("%s in %.40q", v.Text(), name))
	}
	return v
}

func (c *conversion) row(d decode.Described) crdt.Value {
	members := make([]crdt.Value, 2*len(c.parts))
	for i, part := range c.column.Nested.Parts {
		members[2*i] = crdt.Text(part.Name)
	}
	size := 0
	for name, member := range d.Members() {
		i, declared := c.places[name.Text()]
		if !declared || name.IsUnusable() {
			continue
		}
		v := c.parts[i].part(d, member, name.Text(), &size)
		if v.IsUnusable() {
			return v
		}
		members[2*i+1] = v
	}
	return crdt.ObjectOf(members...)
}

func (c *conversion) entries(d decode.Described) crdt.Value {
	entries := make(map[string]crdt.Value)
	size := 0
	for name, member := range d.Members() {
		if name.IsUnusable() {
			return name
		}
		v := c.parts[0].part(d, member, name.Text(), &size)
		if v.IsUnusable() {
			return v
		}
		entries[name.Text()] = v
	}
	return crdt.MapOf(entries)
}

func (c *conversion) array(d decode.Described) crdt.Value {
	var items []crdt.Value
	size := 0
	for item := range d.Parts() {
		v := c.parts[0].part(d, item, "", &size)
		if v.IsUnusable() {
			return v
		}
		items = append(items, v)
	}
	return crdt.ListOf(items...)
}

// isoClock reads the times that a schema knows as such, which documents have as texts whatever the column's unit is.
var isoClock, _ = times.NewClock("", "", time.UTC)

// time returns a time as expressions have it, or a date as 2026-03-05.
func (c *conversion) time(v crdt.Value) crdt.Value {
	if v.IsUnusable() {
		return c.refuse(v.Text())
	}
	n := c.column.Nested
	ms, err := c.clock.Parse(v)
	if n.Form == plan.DateForm && v.Kind() == crdt.KindInt {
		ms, err = decode.Counted(isoClock, v.Int(), decode.Days)
	} else if err != nil {
		ms, err = isoClock.Parse(v)
	}
	switch {
	case err != nil:
		return c.refuse(fmt.Sprintf("%.40s", v.AppendJSON(nil)))
	case n.Form == plan.DateForm:
		return crdt.Text(times.Text(ms)[:len(time.DateOnly)])
	case n.Form == plan.MicroTimeForm:
		return crdt.Text(times.MicroText(1000*ms + times.CutOff(v, n.Clock.Unit)))
	}
	return crdt.Text(times.Text(ms))
}
