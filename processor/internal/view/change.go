package view

import (
	"cmp"
	"encoding/base64"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/processor/decode"
	"github.com/watershed-db/watershed/processor/expr"
	"github.com/watershed-db/watershed/processor/input"
	"github.com/watershed-db/watershed/processor/plan"
)

// Why a job that takes back old values does not follow its table.
const (
	noBefore      = "an update has no before, so its old values are not taken back: the table needs REPLICA IDENTITY FULL, or its database's like"
	partialBefore = "a delete's before lacks fields that the job reads, so its values are not taken back: the table needs REPLICA IDENTITY FULL, or its database's like"
	keyMoves      = "an update moves a row to another key, and its old values stay in the old key's aggregates: a change counts for one key only"
	whereMoves    = "an update moves a row into or out of where, so its old values are taken back wrongly or not at all: put the condition into the aggregates"
)

// oldRow finds what the job's fields were before an update. Nothing in it decides a record's outcome.
type oldRow struct {
	decoder decode.Decoder // nil if row is that of the side, which has read these fields with the others
	row     *decode.Row
	fields  []oldField // those that key and where may read
	named   []int      // the job's fields that it names as $envelope.before.NAME
}

type oldField struct{ field, slot int }

// oldPath returns where a field of the row lies before an update, or nil.
func oldPath(in *plan.Input, f plan.Field) []string {
	path := in.Path(f, plan.After)
	if len(path) < 2 || path[0] != string(plan.After) || f.Item || f.Array {
		return nil
	}
	return append([]string{string(plan.Before)}, path[1:]...)
}

// newOldRow adds the old fields to those of a JSON decoder, where that can't make a record invalid. With a schema it could, so these get a decoder of
// their own.
func newOldRow(in *plan.Input, layout decode.Layout, prefix []string, paths *wanted) (old *oldRow, err error) {
	old = new(oldRow)
	if in.Encoding != nil {
		paths = new(wanted)
	}
	for i, f := range in.Fields {
		if f.OfBefore() {
			old.named = append(old.named, i)
		}
		if path := oldPath(in, f); path != nil && in.Undoes && (in.Where != nil || slices.Contains(in.KeyFields, i) || !allBare(in.Key)) {
			old.fields = append(old.fields, oldField{i, paths.slot(slices.Concat(prefix, path))})
		}
	}
	if in.Encoding != nil {
		old.row = decode.NewRow(len(*paths))
		old.decoder, err = input.NewBinary(in, layout, *paths)
	}
	return old, err
}

// allBare reports whether each expression is a field alone.
func allBare(programs []*expr.Program) bool {
	return !slices.ContainsFunc(programs, func(p *expr.Program) bool { _, bare := p.Bare(); return !bare })
}

// seenChange is a change that a view has just read into a row.
type seenChange struct {
	view  *View
	input *plan.Input
	row   *decode.Row
}

// DoubtChange says in a row what the job may get wrong about the change that was just read into it, if the record has an envelope.
// in is the job's input, behind whose fields a table's view reads more. An objection says why a total is surely wrong if the change counts.
func (v *View) DoubtChange(in *plan.Input, row *decode.Row, value []byte) (objection string) {
	if v.input.Envelope == plan.NoEnvelope {
		return ""
	}
	c := seenChange{view: v, input: in, row: row}
	why := cmp.Or(c.doubtDecimals(), c.doubtCutTimes())
	switch op := c.view.Op; {
	case why != "", c.input.Table:
	case op == "d":
		why = c.doubtDelete()
	case op == "u" && c.view.last.old != nil:
		why = c.doubtUpdate(c.view.last.old, value)
	}
	if why != "" {
		c.row.Doubt(why)
	}
	// Protobuf and some JSON leave out the nulls of an old row.
	if why == noBefore && in.Undoes && v.last.old.named != nil && !v.envelopeOf(value).Find(string(plan.Before)).IsObject() {
		return why
	}
	return ""
}

// envelopeOf returns the envelope of the value that was read last, as it is written. It is empty if that can't be told.
func (v *View) envelopeOf(value []byte) decode.Described {
	document, _ := decode.OriginalOf(v.last.decoder, value)
	return document.Find(v.last.rowPath[:len(v.last.rowPath)-1]...)
}

// doubtCutTimes finds a time whose schema gives it microseconds that the job does not keep.
func (c *seenChange) doubtCutTimes() string {
	for _, f := range c.input.CutTimes {
		if c.row.States[f].IsTime() && c.row.Micros(f, "") != 0 {
			return c.input.Fields[f].Name + " has microseconds, which its column cuts off: declare it as TIMESTAMP(6)"
		}
	}
	return ""
}

// NullArrays returns the fields whose null in the last record may stand for a large array that has not changed. An update with its old
// row has all values.
func (v *View) NullArrays(in *plan.Input, row *decode.Row, value []byte) (fields []int) {
	if v.Op != "u" || !plan.HasImages(in.Envelope) {
		return nil
	}
	var envelope decode.Described
	for i := range in.Fields {
		f := &in.Fields[i]
		if !f.LacksPlaceholder() || !row.Values[i].IsNull() || row.States[i] != decode.Present {
			continue
		}
		if envelope.Document == nil {
			envelope = v.envelopeOf(value)
			if envelope.Document == nil || envelope.Find(string(plan.Before)).IsObject() {
				return nil
			}
		}
		if !envelope.Find(in.Path(*f, plan.After)...).IsArray() { // or it is a placeholder, which has been recognised
			fields = append(fields, i)
		}
	}
	return fields
}

// doubtDecimals finds a text that may stand for a decimal.
func (c *seenChange) doubtDecimals() string {
	for i := range c.input.Fields {
		if f := &c.input.Fields[i]; f.Number && f.Type == plan.Untyped && c.input.Format == recordformat.JSON && likeDecimalBytes(c.row.Values[i].Text()) {
			return f.Name + " is compared as a text, and looks like a decimal in base64: declare it as " +
				c.input.SourceMap.Either("decimal(s) under columns, with decimals: base64", "DECIMAL(p,s), with decimals = 'base64'")
		}
	}
	return ""
}

// likeDecimalBytes reports whether a text is the padded base64 of at most 16 bytes.
func likeDecimalBytes(s string) bool {
	var buffer [18]byte
	if len(s) > 24 || !strings.HasSuffix(s, "=") {
		return false
	}
	_, err := base64.StdEncoding.Decode(buffer[:], []byte(s))
	return err == nil
}

// doubtDelete finds a delete that seems to have only its primary key.
func (c *seenChange) doubtDelete() string {
	reads, has := false, false
	for i, f := range c.input.Fields {
		null := c.row.Values[i].IsNull()
		if f.OfBefore() {
			reads, has = true, has || !null
		}
		if null && c.input.Process == nil && slices.Contains(c.input.KeyFields, i) && !f.OfEnvelope() && f.Own == 0 && !f.Item {
			return partialBefore
		}
	}
	if reads && !has {
		return partialBefore
	}
	return ""
}

func (c *seenChange) doubtUpdate(old *oldRow, value []byte) string {
	if old.decoder != nil && old.decoder.Decode(value, old.row) != nil {
		return ""
	}
	has, same := false, true
	for _, f := range old.named {
		has = has || c.row.States[f] != decode.Absent
	}
	for _, f := range old.fields {
		if old.row.States[f.slot] != decode.Absent {
			has, same = true, same && old.row.Values[f.slot] == c.row.Values[f.field]
		}
	}
	switch {
	case !has && len(old.named)+len(old.fields) > 0:
		return noBefore
	case same || c.input.Explode != "":
		return ""
	}
	was := c.view.was
	copy(was.Values, c.row.Values)
	copy(was.States, c.row.States)
	for _, f := range old.fields {
		if old.row.States[f.slot] != decode.Absent {
			was.Values[f.field], was.States[f.field] = old.row.Values[f.slot], old.row.States[f.slot]
		}
	}
	c.view.ofRecord.Apply(was)
	differs := func(p *expr.Program) bool {
		now, _ := p.Eval(c.row.Values) // an error is null here, and the record's outcome tells of it
		then, _ := p.Eval(was.Values)
		return now != then && (p != c.input.Where || now.Bool() != then.Bool()) && crdt.Compare(now, then) != 0
	}
	switch {
	case c.input.Where != nil && differs(c.input.Where):
		return whereMoves
	case slices.ContainsFunc(c.input.Key, differs):
		return keyMoves
	}
	return ""
}

// Placeholders returns the columns that have Debezium's placeholder in the value that was read last.
func (v *View) Placeholders(value []byte) (columns []string) {
	document, _ := decode.OriginalOf(v.last.decoder, value) // without one, the decoded texts still tell
	row := document.Find(v.last.rowPath...)
	for name, member := range row.Members() {
		if row.Part(name.Text(), member).IsPlaceholder() {
			columns = append(columns, name.Text())
		}
	}
	return columns
}
