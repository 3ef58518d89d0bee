package sinks

import (
	"cmp"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
)

// The members of rows that hold their window's bounds.
const (
	WindowStart = "window_start"
	WindowEnd   = "window_end"
)

// RowsForm is the form of a sink that is not flat: its rows have their windows, keys and versions.
const RowsForm = "rows"

// The values of json_columns, which says how JSON is written into JSON.
const (
	JSONAsDocument = "document"
	JSONAsText     = "text"
)

// Flat describes the rows of a sink that gets some columns, and nothing else.
type Flat struct {
	// Upsert says that a row replaces the one with its Key. That key is then the row's name: it has all members of the row's key, the bounds
	// that tell windows apart, and no value. So a retraction has it too, and all versions of a key come from one shard, in order.
	Upsert  bool
	Columns []FlatColumn
	Key     []FlatColumn
	// Zone is that of the columns of the type timestamp, where a database's column wants an instant; "" is UTC.
	Zone string `json:",omitzero"`

	// Files use only Times of the following fields, and Kafka all of them.
	Timestamp *FlatColumn `json:",omitempty"` // the column that is the record's timestamp, and not in its value; nil without

	KeyFormat    string // json, avro, text or raw
	OmitKey      bool   // a record's value lacks the columns of its key
	Times        string // how JSON has them: iso, sql or numbers
	KeyTimes     string
	TextDecimals bool // JSON has them in quotes
	Documents    bool `json:",omitzero"` // a record's value has its columns of JSON as they are, and not in quotes

	KeyEncoding        Encoding `json:",omitzero"`
	ValueEncoding      Encoding `json:",omitzero"`
	Partitioner        string   `json:",omitzero"` // one of Partitioners, if the file names one
	RejectsCorrections bool     `json:",omitzero"` // a row is appended once
	inherits           bool     // see Job.HashedKeys
}

// InheritsKeys reports whether keys get the bytes and partitions that their topic already has.
func (f *Flat) InheritsKeys() bool { return f.inherits || f.hasEncoding() }

func (f *Flat) hasEncoding() bool {
	return f.KeyEncoding != Encoding{} || f.ValueEncoding != Encoding{} || f.Partitioner != ""
}

// FlatColumn is a column of flat rows, or a part of a nested one.
type FlatColumn struct {
	Name    string
	From    string       // the member of the job's rows
	Kind    sqltype.Kind // one of those in flatTypes. Bytes are in the job's rows as PostgreSQL prints them: \x01ff
	Narrow  bool         `json:",omitzero"` // an Int or a Float of 32 bits
	Form    sqltype.Form `json:",omitzero"` // of a List
	Digits  int          // of a decimal; 0 if they are not fixed
	Places  int          // of a decimal or a timestamp
	NotNull bool
	Parts   []FlatColumn // the members of a row, or the one type of an array's items or a map's values
	// NullBranch is the place of null in a union of Avro: 0 or 1.
	NullBranch int `json:",omitzero"`
	// Symbols is nil, unless a text is written as an enum of Avro.
	Symbols []string `json:",omitempty"`
	// JSON says that a text is a document. A target without a type for documents gets it as any other text.
	JSON bool `json:",omitzero"`
	// Base64 says that a text is decoded where a database's column wants bytes.
	Base64 bool `json:",omitzero"`
}

// HasJSON reports whether the column, or a part of it, is a document.
func (c FlatColumn) HasJSON() bool { return c.JSON || slices.ContainsFunc(c.Parts, FlatColumn.HasJSON) }

// flatTypes has the types of flat columns by their names in a job file.
var flatTypes = map[string]FlatColumn{
	"boolean": {Kind: sqltype.Bool}, "int": {Kind: sqltype.Int, Narrow: true}, "bigint": {Kind: sqltype.Int},
	"float": {Kind: sqltype.Float, Narrow: true}, "double": {Kind: sqltype.Float}, "decimal": {Kind: sqltype.Decimal},
	"text": {Kind: sqltype.Text}, "bytes": {Kind: sqltype.Bytes}, "any": {Kind: sqltype.Any},
	"date": {Kind: sqltype.Date}, "timestamp": {Kind: sqltype.Timestamp}, "timestamptz": {Kind: sqltype.Timestamptz},
	"array": {Kind: sqltype.List, Form: sqltype.ArrayForm}, "map": {Kind: sqltype.List, Form: sqltype.MapForm}, "row": {Kind: sqltype.List, Form: sqltype.RowForm},
}

// TypeName returns the name of the column's type in a job file, without its parameters.
func (c FlatColumn) TypeName() string {
	for name, named := range flatTypes {
		if named.Kind == c.Kind && named.Narrow == c.Narrow && named.Form == c.Form {
			return name
		}
	}
	return ""
}

// IsTimestamp reports whether the column is a timestamp, with or without a zone.
func (c FlatColumn) IsTimestamp() bool {
	return c.Kind == sqltype.Timestamp || c.Kind == sqltype.Timestamptz
}

// takes reports whether the column may be from a member.
func (c FlatColumn) takes(member Column) bool {
	switch kind := c.Kind; {
	case kind == sqltype.Any, member.Type == "any":
		return true
	case kind == sqltype.Bool:
		return member.Type == "bool"
	case kind == sqltype.Int:
		return member.Type == "int" || member.Type == "number"
	case kind.IsNumber():
		return slices.Contains([]string{"int", "float", "number", "decimal"}, member.Type)
	case kind == sqltype.List:
		return member.Type == "list"
	}
	return member.Type == "text" || (member.Type == "time" && c.Kind != sqltype.Bytes)
}

// Bounds of a declaration.
const (
	maxFlatDepth  = 16
	maxFlatDigits = 76
)

// String returns the column's type for messages.
func (c FlatColumn) String() string {
	text := c.TypeName()
	if c.JSON {
		text = "json"
	}
	if c.Digits > 0 {
		text = fmt.Sprintf("decimal(%d,%d)", c.Digits, c.Places)
	}
	if c.NotNull {
		text += " not null"
	}
	return text
}

// IsBound reports whether the column is a bound of the row's window.
func (c FlatColumn) IsBound() bool { return c.From == WindowStart || c.From == WindowEnd }

// InKey reports whether a column is one of the key's.
func (f *Flat) InKey(c FlatColumn) bool { return slices.Contains(namesOf(f.Key), c.Name) }

// Values returns the columns of a record's value.
func (f *Flat) Values() []FlatColumn {
	return lists.Filter(f.Columns, func(c FlatColumn) bool {
		isTimestamp := f.Timestamp != nil && c.Name == f.Timestamp.Name
		return !isTimestamp && (!f.OmitKey || !f.InKey(c))
	})
}

func namesOf(columns []FlatColumn) []string {
	return lists.Map(columns, func(c FlatColumn) string { return c.Name })
}

// keyHas reports whether a column of the key is from a member.
func (f *Flat) keyHas(member string) bool {
	return slices.ContainsFunc(f.Key, func(c FlatColumn) bool { return c.From == member })
}

// parseFlat reads the fields form, columns and key of a sink, and returns nil without one of the flat forms. only lists all fields that need one.
func parseFlat(m map[string]Field, j *Job, forms []string, only ...string) *Flat {
	form := m["form"]
	var chosen string
	if form.Given() {
		chosen = form.Choice(append(forms, RowsForm)...)
	}
	if !form.Given() || chosen == RowsForm {
		for _, name := range only {
			if m[name].Given() {
				m[name].FailAtName("the form "+strings.Join(forms, " or ")+" beside it", "%s is only for flat rows", m[name].Path())
			}
		}
		return nil
	}
	f := &Flat{Upsert: chosen == "upsert"}
	if j.Columns() == nil { // a mistake is reported
		return f
	}
	if slices.Contains(j.Keys, WindowStart) || slices.Contains(j.Keys, WindowEnd) {
		form.Fail("another name for it", "a member of the job's key is named as a window's bound")
	}
	members := flatMembers(j)
	if m["columns"].Given() {
		for _, field := range m["columns"].Members("a mapping such as {zone: int, trips: bigint}") {
			f.Columns = append(f.Columns, parseFlatColumn(field, members, j.Written))
		}
	} else {
		own := func(c Column) bool {
			if c.Name == "row" {
				return !j.Selects && j.Hidden == nil
			}
			return !j.Selects || (c.Name != WindowStart && c.Name != WindowEnd)
		}
		f.Columns = lists.Map(lists.Filter(members, own), Column.Flat)
		for i, c := range f.Columns {
			f.Columns[i].Name = j.Written.NameOf(c.From)
		}
	}
	if len(f.Columns) == 0 {
		form.Fail("at least one", "the sink has no columns")
	}
	if key, known := m["key"]; known && key.Given() {
		f.parseKey(key)
		form = key
	} else if f.Upsert {
		f.Key = lists.Filter(f.Columns, func(c FlatColumn) bool { return c.IsBound() || slices.Contains(j.Keys, c.From) })
	}
	if f.Upsert {
		f.checkKey(form, j)
	}
	return f
}

// flatMembers returns what columns can be from.
func flatMembers(j *Job) []Column {
	if j.Bounds == nil {
		return j.Columns()
	}
	return append([]Column{{Name: WindowStart, Type: "time"}, {Name: WindowEnd, Type: "time"}}, j.Columns()...)
}

// Flat returns the column that a member has without a declaration.
func (c Column) Flat() FlatColumn {
	kinds := map[string]sqltype.Kind{
		"bool": sqltype.Bool, "int": sqltype.Int, "float": sqltype.Float, "text": sqltype.Text, "decimal": sqltype.Decimal, "time": sqltype.Timestamptz,
	}
	flat := FlatColumn{Name: c.Name, From: c.Name, Kind: cmp.Or(kinds[c.Type], sqltype.Any)}
	switch {
	case flat.Kind == sqltype.Decimal:
		flat.Digits = max(38, c.Scale)
		flat.Places = c.Scale
	case flat.IsBound():
		flat.Places = 3
	case flat.IsTimestamp():
		flat.Places = 6
	}
	return flat
}

func parseFlatColumn(f Field, members []Column, written Written) FlatColumn {
	c := parseFlatPart(f, 0)
	c.From = written.MemberOf(cmp.Or(c.From, c.Name))
	member, ok := lists.Find(members, func(m Column) bool { return m.Name == c.From })
	switch {
	case !ok:
		f.Fail("one of "+strings.Join(lists.Map(members, func(m Column) string { return m.Name }), ", "), "the job's rows have no %q", f.Shorten(c.From))
	case c.Kind == sqltype.Unknown:
		c = member.Flat()
		c.Name = f.Name()
	case !c.takes(member):
		f.Fail(member.Flat().TypeName(), "the column %q is %s, and the job gives it values of the type %s", c.Name, c.TypeName(), member.Type)
	}
	return c
}

// DocumentsIn returns a column that says only which parts of a member are JSON.
func DocumentsIn(member string, t sqltype.Type) FlatColumn {
	c := FlatColumn{From: member, JSON: t.IsJSON()}
	switch {
	case t.Is(sqltype.RowForm):
		c.Kind, c.Form, c.Parts = sqltype.List, sqltype.RowForm, lists.Map(t.Nested.Parts, func(part sqltype.Type) FlatColumn { return DocumentsIn("", part) })
	case t.Is(sqltype.ArrayForm), t.Is(sqltype.MapForm):
		c.Kind, c.Form, c.Parts = sqltype.List, t.Nested.Form, []FlatColumn{DocumentsIn("", t.Nested.Parts[len(t.Nested.Parts)-1])}
	}
	return c
}

// parseFlatPart reads a column or a part of one: its type, or a mapping with that.
func parseFlatPart(f Field, depth int) FlatColumn {
	c := FlatColumn{Name: f.Name()}
	if !f.IsMapping() {
		c.parseType(f)
	} else {
		m := f.Fields("from", "type", "of")
		if m["from"].Given() {
			c.From, _ = m["from"].Text("a member of the job's rows")
		}
		if m["type"].Given() {
			c.parseType(m["type"])
		} else if depth > 0 {
			c.Kind = sqltype.Any
		}
		switch of := m["of"]; {
		case !of.Given() || depth == maxFlatDepth:
		case c.Form == sqltype.RowForm:
			c.Parts = lists.Map(of.Members("a mapping such as {x: int}"), func(f Field) FlatColumn { return parseFlatPart(f, depth+1) })
		default:
			c.Parts = []FlatColumn{parseFlatPart(of, depth+1)}
		}
	}
	if nested := c.Kind == sqltype.List; nested != (len(c.Parts) > 0) {
		f.Fail("{type: array, of: int}, {type: map, of: int} or {type: row, of: {x: int}}, at most 16 deep", "%s has a type and an of that don't go together", f.Path())
	}
	return c
}

var flatType = regexp.MustCompile(`^([a-z]+)(?:\((\d\d?)(?:, ?(\d\d?))?\))?( not null)?$`)

func (c *FlatColumn) parseType(f Field) {
	const expected = "boolean, int, bigint, float, double, decimal(p,s), text, json, bytes, date, timestamp(p), timestamptz(p) or any, perhaps with not null"
	text, ok := f.Text(expected)
	if ok && !c.setType(flatType.FindStringSubmatch(text)) {
		f.Fail(expected, "%s is %q", f.Path(), f.Shorten(text))
		c.Kind, c.Narrow, c.Form = sqltype.Unknown, false, ""
	}
}

// setType takes a match of flatType, and reports whether it is a type.
func (c *FlatColumn) setType(match []string) bool {
	if match == nil {
		return false
	}
	name := match[1]
	if name == "json" {
		name, c.JSON = "text", true
	}
	named, known := flatTypes[name]
	c.Kind, c.Narrow, c.Form = named.Kind, named.Narrow, named.Form
	c.NotNull = match[4] != ""
	switch c.Kind {
	case sqltype.Decimal:
		c.Digits, _ = strconv.Atoi(match[2]) // 0 if it is left out
		c.Places, _ = strconv.Atoi(match[3])
		return c.Places <= c.Digits && c.Digits <= maxFlatDigits
	case sqltype.Timestamp, sqltype.Timestamptz:
		c.Places, _ = strconv.Atoi(cmp.Or(match[2], "6"))
		return match[3] == "" && c.Places <= 9
	}
	return match[2] == "" && known
}

func (f *Flat) parseKey(key Field) {
	expected := "some of the columns " + strings.Join(namesOf(f.Columns), ", ")
	for _, name := range key.Texts(expected) {
		c, ok := lists.Find(f.Columns, func(c FlatColumn) bool { return c.Name == name })
		if !ok || f.InKey(c) {
			key.Fail(expected+", each once", "%s has %q", key.Path(), key.Shorten(name))
			continue
		}
		f.Key = append(f.Key, c)
	}
}

func (f *Flat) parseTimestamp(field Field) {
	const expected = "a column of the type timestamp or timestamptz"
	if !field.Given() || f.Columns == nil {
		return
	}
	name, isText := field.Text(expected)
	if c, _ := lists.Find(f.Columns, func(c FlatColumn) bool { return c.Name == name }); c.IsTimestamp() {
		f.Timestamp = &c
	} else if isText {
		field.Fail(expected, "%s is %q", field.Path(), field.Shorten(name))
	}
}

// checkKey checks that the key is the name of a row.
func (f *Flat) checkKey(at Field, j *Job) {
	const otherwise = "in SQL, a PRIMARY KEY after the view's name, which keeps the last row of each key"
	if j.Hidden != nil && !j.Selects {
		at.Fail("it among the job's columns; or, "+otherwise, "the job does not select %s, so two rows could have one key", j.Hidden[0])
		return
	}
	if j.Selects || len(f.Key) == 0 {
		at.Fail("a last stage with a key and aggregates such as last(x); or, "+otherwise, "upserts need a key that names each row, and these rows have none")
		return
	}
	name := j.Keys
	if j.Bounds != nil {
		bounds, ok := lists.Find(j.Bounds, func(bounds []string) bool { return lists.All(bounds, f.keyHas) })
		if !ok {
			bounds = j.Bounds[0]
		}
		name = slices.Concat(bounds, name)
	}
	expected := "the key (" + strings.Join(name, ", ") + "); or, " + otherwise
	if lacking, ok := lists.Find(name, func(member string) bool { return !f.keyHas(member) }); ok {
		at.Fail(expected, "the sink's key lacks %s, so two rows could have one key", lacking)
	}
	for _, c := range f.Key {
		if !c.IsBound() && !slices.Contains(j.Keys, c.From) {
			at.Fail(expected, "the sink's key has %s, which may change within a row", c.Name)
		}
	}
}

// Rekeyed says why rows could not replace those that another file has sent to the same target, or returns "". Either sink may be flat.
// sameWindows says that both jobs have the same windows. The text follows the sink's name in a sentence.
func Rekeyed(s, other Sink, sameWindows bool) string {
	mine, theirs := TraitsOf(s).Flat, TraitsOf(other).Flat
	switch {
	case s.Kind() != other.Kind() || s.Target() != other.Target() || (mine == nil && theirs == nil):
		return ""
	case mine == nil || theirs == nil || mine.Upsert != theirs.Upsert:
		return "has rows of another form: keep the form, or name another target"
	case !mine.Upsert:
		return ""
	case !reflect.DeepEqual(mine.asWritten(mine.Key), theirs.asWritten(theirs.Key)) || mine.KeyFormat != theirs.KeyFormat || mine.KeyTimes != theirs.KeyTimes || mine.TextDecimals != theirs.TextDecimals:
		return "has the key (" + strings.Join(namesOf(theirs.Key), ", ") + "): keep its columns, their types and how they are written, or name another target" + mine.whyTypesMatter()
	case !sameWindows && mine.keyHas(WindowStart) != mine.keyHas(WindowEnd):
		return "has only one bound in its key, which can't tell the new windows from the old: keep the windows, or name another target"
	}
	return ""
}

// KeyRetyped reports whether one of some sinks writes upserts whose key had other types before.
func KeyRetyped(now, before []Sink) bool {
	return slices.ContainsFunc(now, func(s Sink) bool {
		other, _ := lists.Find(before, func(other Sink) bool { return other.Target() == s.Target() })
		mine, theirs := TraitsOf(s).Flat, TraitsOf(other).Flat
		return mine != nil && theirs != nil && mine.Upsert && !reflect.DeepEqual(mine.Key, theirs.Key)
	})
}

// asWritten returns columns of the key without what only limits their values. Two keys that are then equal write a value alike.
func (f *Flat) asWritten(columns []FlatColumn) (plain []FlatColumn) {
	for _, c := range columns {
		c.Parts = f.asWritten(c.Parts)
		c.JSON, c.Base64 = false, false
		switch {
		case f.KeyFormat == "avro" && c.IsTimestamp():
			c.Places = min(max(c.Places, 3), 4) // milliseconds, or else microseconds
		case f.KeyFormat == "avro", f.KeyFormat == "raw":
		case c.IsTimestamp():
			c.Places = 0
		case c.Narrow:
			c.Narrow = false
		case c.Digits > 0:
			c.Digits = maxFlatDigits
		}
		c.NotNull = c.NotNull && f.KeyFormat == "avro"
		plain = append(plain, c)
	}
	return plain
}

func (f *Flat) whyTypesMatter() string {
	switch f.KeyFormat {
	case "avro":
		return ". An Avro key begins with the id of its schema, so even a wider type changes every key"
	case "raw":
		return ". A raw key has the size of its type"
	}
	return ""
}
