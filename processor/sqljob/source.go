package sqljob

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/captured"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/bind"
	"github.com/watershed-db/watershed/processor/sql/logical"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// source is what a stage reads: its entry in the job file, and the columns that expressions can name. It is a CREATE SOURCE, or the rows
// of the stage before.
type source struct {
	traits
	node    *node
	columns []*column

	keyNode       *node // once it is written
	keyedByFields bool  // each member of that key is a field under its own name

	before    *stage    // nil for a topic
	explosion *node     // as for setExplode; else nil
	copies    []*column // of a fork, in place of columns

	// Only a topic has the rest.
	create   *sql.CreateSource
	names    []string           // that may stand before a column's
	metadata map[string]*column // and what is derived, as far as it was named
	key      []*column          // the primary key
	table    bool
	clock    *node  // the options that say how times are written
	time     string // the field of the event time
	// watermarked is the name of the column that has the WATERMARK.
	watermarked  string
	computedTime *column    // that column, if it is computed
	processed    *processed // nil unless a query calls a function
	// prefix stands before each field. A join reads its sources so.
	prefix []string
}

// column is what a sql.Ref stands for: a field of the records, what is computed from such, or what one step hands to the next.
type column struct {
	scalar.Expr
	name    string  // as SQL knows it
	source  *source // if it is a topic's
	field   string  // as records spell it; "" if it is computed
	notNull bool
	given   bool            // it needs the source's function
	derived bool            // see derive
	logged  bool            // it is declared as the timestamp of the log
	parts   []sql.ColumnDef // of its type, if it is stored
	// needsLayout says that it holds local times, which only the event time can without a layout.
	needsLayout bool

	of      sql.Expr   // what the step before computes for it; nil if it is a topic's or a bound
	fork    *source    // if it is a copy of another column, which is then its of
	windows *windowing // if it is a bound
	used    bool       // the job's rows depend on it
	inKey   bool       // a later stage's key may have its value
	// computes says that the job does more with it than pass it on and group by it.
	computes bool
}

func (c *column) at(place sql.Node) *sql.Ref { return &sql.Ref{Pos: place.Place(), To: c} }

// columnOf returns the column that an expression consists of, or nil.
func columnOf(e sql.Expr) *column {
	if r, ok := e.(*sql.Ref); ok {
		c, _ := r.To.(*column)
		return c
	}
	return nil
}

const recordTime = "$timestamp"

var (
	bigint    = sqltype.Type{Kind: sqltype.Int}
	timestamp = sqltype.Type{Kind: sqltype.Timestamptz}
)

// untyped returns the expression that reads a field of any type.
func untyped(path ...string) scalar.Expr {
	return scalar.Field(sqltype.Type{Kind: sqltype.Any}, path...)
}

// typeNames has the name in a job file of each type without parameters.
var typeNames = map[sqltype.Kind]string{sqltype.Bool: "bool", sqltype.Int: "int", sqltype.Float: "float", sqltype.Text: "text"}

// newSource returns the source of a topic. A pipe's has no event time.
func newSource(c *sql.CreateSource, inPipe bool, prefix ...string) (*source, error) {
	s := &source{traits: traitsOf(c), create: c, names: []string{c.Name.Text}, metadata: map[string]*column{}, prefix: prefix, time: recordTime}
	s.clock = mapping(c, "time", text(c, "field", recordTime))
	s.node = tall(mapping(c, "", s.clock))
	if err := setOptions(s.node, c.Options, sourcemap.SourceOptionSays); err != nil {
		return nil, err
	}
	if err := s.dropRegistryOptions(); err != nil {
		return nil, err
	}
	if !hasOption(c.Options, "topic") {
		s.node.add(text(c.Name, "topic", c.Name.Written))
	}
	if !hasOption(c.Options, "format") {
		return nil, sql.Errorf(c, sql.WrongValue, "WITH (format = 'json'), or csv, avro or protobuf", "the source has no format")
	}
	if c.Watermark != nil && !inPipe {
		s.watermarked = c.Watermark.Column.Text
	}
	s.declareGiven()
	for i, def := range c.Columns {
		if i == job.MaxColumns {
			return nil, sql.Errorf(def.Name, sql.TooComplex, "", "more than %d columns", job.MaxColumns)
		}
		if err := s.declare(def); err != nil {
			return nil, err
		}
	}
	return s, cmp.Or(s.refuseOwnEnvelope(), s.setTime(c.Watermark), s.setKey(c.Key), s.settleKeyFields(), s.setUnique())
}

// dropRegistryOptions removes the options that name a registry's subject. Package inferred has already turned that into columns.
func (s *source) dropRegistryOptions() error {
	for _, o := range optionsUnder(s.create.Options, "registry") {
		if len(o.Path) != 2 || !slices.Contains([]string{"subject", "key_subject", "message"}, o.Path[1]) {
			return sql.Errorf(o, sql.WrongValue, "registry.subject, registry.key_subject or registry.message; the registry's address is in the nodes' configuration",
				"a source has no option %.64s", strings.Join(o.Path, "."))
		}
	}
	s.node.drop("registry")
	return nil
}

// declareGiven makes columns of the fields that the source's function returns.
func (s *source) declareGiven() {
	for _, o := range optionsUnder(s.create.Options, "process", "gives") {
		if len(o.Path) == 2 { // the job's parser reports it
			continue
		}
		field := o.Path[2]
		c := &column{Expr: s.path(field), name: field, source: s, field: field, given: true}
		for kind, name := range typeNames {
			if name == o.Value.Text {
				c.Type.Kind = kind
			}
		}
		s.columns = append(s.columns, c)
	}
}

func (s *source) declare(def sql.ColumnDef) (err error) {
	name := def.Name.Text
	if slices.ContainsFunc(s.columns, func(c *column) bool { return c.name == name }) {
		return sql.Errorf(def.Name, sql.WrongValue, "another name", "column %q specified more than once", name)
	}
	def.Type = s.ownType(def.Type)
	var c *column
	switch {
	case def.As != nil:
		c, err = s.computed(def)
	case def.Metadata != nil:
		c, err = s.ofMetadata(def)
	default:
		c, err = s.stored(def)
	}
	s.declareForReader(def)
	if err == nil && scalar.IsPadded(def.Type) {
		c.Expr = scalar.Unpadded(c.Expr)
	}
	if err == nil && def.As == nil {
		c.Type = s.asDeclared(c.Type, def.Type)
	}
	if err == nil {
		c.name, c.source, c.notNull, s.columns = name, s, c.notNull || def.NotNull, append(s.columns, c)
	}
	return err
}

func (s *source) computed(def sql.ColumnDef) (*column, error) {
	if other, ok := def.As.(*sql.Column); ok {
		if c := s.find(other.Path...); c != nil {
			return new(*c), nil
		}
	}
	x, err := scalar.Translate(def.As, sqltype.Type{}, s.scope)
	return &column{Expr: x, given: s.needsFunction(def.As) != nil}, err
}

func (s *source) stored(def sql.ColumnDef) (*column, error) {
	field := def.Name.Written
	if def.NotNull {
		s.appendTo(list(def.Name, "not_null"), text(def.Name, "", field))
	}
	if def.OnEmpty != nil {
		s.appendTo(mapping(def.Name, "defaults"), text(def.OnEmpty, field, def.OnEmpty.Text))
	}
	if def.Type.Name == "scalar" && s.format == "json" {
		return &column{Expr: s.reference(field), field: field}, nil
	}
	if c := s.wideColumn(def); c != nil {
		return c, nil
	}
	t, err := scalar.ColumnType(def.Type)
	if err != nil {
		return nil, ofColumn(def, err)
	}
	if c := s.newMetadata(field); c != nil {
		if c.Type.Base() != t.Base() {
			return nil, sql.Errorf(def.Type, sql.WrongType, "TIMESTAMP for $timestamp and a window's bounds, BIGINT for $partition and $offset, else TEXT", "%s has another type", field)
		}
		return c, nil
	}
	if t.Kind == sqltype.Bytes && s.format == "csv" {
		return nil, ofColumn(def, sql.Errorf(def.Type, sql.Unsupported, "TEXT", "bytes in csv are not supported"))
	}
	if t.Nested != nil || t.Kind == sqltype.Bytes || (t.IsJSON() && s.format != "csv") {
		return s.nestedColumn(def, t)
	}
	name, c := typeNames[t.Base()], &column{Expr: s.reference(field).As(t), field: field}
	switch {
	case t.Kind == sqltype.Decimal && len(def.Type.Args) > 0:
		name = fmt.Sprintf("decimal(%d,%d)", def.Type.Args[0], t.Scale)
	case t.Kind == sqltype.Decimal, t.IsDate(): // columns has no such types
		c.Expr = s.orNull(def, scalar.OfField(c.Expr))
		if s.format != "csv" {
			return c, nil
		}
		name = "text"
	case t.Kind == sqltype.TimeOfDay && s.readsDebezium(): // whose schema may name another unit
		c, err = s.nestedColumn(def, t)
		if err == nil {
			c.Expr = s.orNull(def, scalar.Canonical(c.Expr, t, ""))
		}
		return c, err
	case t.Kind == sqltype.TimeOfDay && s.format != "csv": // a text or a number
		c.Expr = s.orNull(def, scalar.Canonical(c.Expr, t, s.timeOfDayUnit(def.Type)))
		return c, nil
	case t.IsTextual():
		c.Expr = s.orNull(def, scalar.Canonical(c.Expr, t, ""))
	case t.IsTime() && s.format != "csv": // a text, a number or a logical type
		return s.timeColumn(def, field), nil
	case t.IsTime():
		name, c = "text", s.timeColumn(def, field)
	}
	n := text(def.Type, field, name)
	n.nameAt = def.Name.Pos
	s.appendTo(mapping(def.Name, "columns"), n)
	return c, nil
}

// appendTo adds a part to one of the source's fields, which begins as empty.
func (s *source) appendTo(empty, part *node) { s.node.member(empty).add(part) }

// reference returns the expression that reads a field of the records' values.
func (s *source) reference(field string) scalar.Expr {
	if s.format == "csv" {
		return s.path(field)
	}
	return s.path(strings.Split(field, ".")...)
}

func (s *source) path(names ...string) scalar.Expr { return untyped(slices.Concat(s.prefix, names)...) }

// newMetadata returns the column of what a record has besides its value, or nil.
func (s *source) newMetadata(name string) *column {
	field := s.path(strings.SplitN(name, ".", 2)...)
	read := func(function string, typ sqltype.Type, args ...scalar.Expr) *column {
		return &column{Expr: scalar.Call(function, typ, args...), name: name, source: s, field: name}
	}
	switch {
	case isBound(name) && s.readsRows():
		return read("timestamp", timestamp, field)
	case name == recordTime:
		return read("timestamp", timestamp, field, scalar.Quoted("ms"))
	case name == plan.WatermarkField && s.watermarked != "":
		return s.currentWatermark(read("timestamp", timestamp, field, scalar.Quoted("ms")))
	case name == "$partition" || name == "$offset" || (name == captured.RowNumber && hasOption(s.create.Options, captured.Files)):
		return read("int", bigint, field)
	case name == "$key" || strings.HasPrefix(name, plan.HeaderPrefix):
		return read("string", sqltype.Type{Kind: sqltype.Text}, field)
	}
	return nil
}

// find returns the column of a name, or nil.
func (s *source) find(path ...sql.Name) *column {
	folded, written := sql.Dotted(path), strings.Join(lists.Map(path, func(n sql.Name) string { return n.Written }), ".")
	if i := slices.IndexFunc(s.columns, func(c *column) bool { return c.name == folded }); i >= 0 {
		return s.columns[i]
	}
	if i := slices.IndexFunc(s.columns, func(c *column) bool { return c.field == written }); i >= 0 && written != "" {
		return s.columns[i]
	}
	if len(path) > 1 && slices.Contains(s.names, path[0].Text) {
		if c := s.find(path[1:]...); c != nil {
			return c
		}
	}
	if mayNameMember(path) {
		if c := s.find(path[:len(path)-1]...).member(path[len(path)-1].Written); c != nil {
			return c
		}
	}
	if s.metadata[written] == nil {
		s.metadata[written] = s.newMetadata(written)
	}
	return s.metadata[written]
}

// unknown returns the error for a name that no column has, such as one in the source's own declaration.
func (s *source) unknown(path ...sql.Name) error {
	if last := path[len(path)-1].Text; isBound(last) {
		return bind.MisplacedBound(path[0], last)
	}
	return sql.NoColumn(path[0], sql.Dotted(path), lists.Map(s.columns, func(c *column) string { return c.name }), "a column of CREATE SOURCE "+s.names[0])
}

// named returns the column that an expression consists of, whether its name was looked up or not, or nil.
func (s *source) named(e sql.Expr) *column {
	if name, ok := e.(*sql.Column); ok {
		return s.find(name.Path...)
	}
	return columnOf(e)
}

// scope is the scalar.Scope of a record.
func (s *source) scope(e sql.Expr, _ sqltype.Type) (scalar.Expr, bool, error) {
	if c := s.named(e); c != nil {
		return c.read(e)
	}
	if name, ok := e.(*sql.Column); ok {
		return scalar.Expr{}, false, s.unknown(name.Path...)
	}
	if logical.IsClock(e) {
		return scalar.Expr{}, false, misplacedClock(e)
	}
	return scalar.Expr{}, false, bind.RefuseInRecord(e)
}

// read is the answer of a scalar.Scope for the column.
func (c *column) read(at sql.Node) (scalar.Expr, bool, error) {
	switch {
	case c.IsZero():
		return scalar.Expr{}, false, bind.MisplacedBound(at, c.name)
	case c.needsLayout:
		return scalar.Expr{}, false, sql.Errorf(at, sql.Unsupported, "time.layout too, such as '2006-01-02 15:04:05'",
			"%s has no WATERMARK, so time.zone alone is not enough to read it", c.name)
	}
	return c.Expr, true, nil
}

// needsFunction returns a column of an expression that needs the source's function, or nil.
func (s *source) needsFunction(e sql.Expr) sql.Expr {
	return sql.FirstPart(e, func(e sql.Expr) bool { return s.named(e) != nil && s.named(e).given })
}

// isEventTime reports whether an expression is the column of the source's event time.
func (s *source) isEventTime(e sql.Expr) bool {
	c := columnOf(e)
	return c != nil && c.source == s && (c.field == s.time || c == s.computedTime)
}

// setKey makes a table of a source that has a primary key, or an envelope that only tables have.
func (s *source) setKey(names []sql.Name) error {
	for _, name := range names {
		c := s.find(name)
		if c == nil {
			return s.unknown(name)
		}
		if slices.Contains(s.key, c) {
			return sql.Errorf(name, sql.WrongValue, "each column once", "column %q appears twice in primary key constraint", c.name)
		}
		s.key = append(s.key, c)
	}
	switch envelope := optionAt(s.create.Options, "envelope"); {
	case names != nil && envelope == nil:
		return sql.Errorf(names[0], sql.WrongValue, "the option envelope = 'debezium', 'upsert' or 'rows'; or no PRIMARY KEY, if the records are events",
			"the table has no envelope that tells its changes")
	case names == nil && s.envelope == "upsert":
		return sql.Errorf(envelope, sql.WrongValue, "PRIMARY KEY after the columns that the records' keys have", "a table of upserts needs a primary key")
	case names == nil && s.envelope == "debezium" && s.create.Table:
		return sql.Errorf(envelope, sql.WrongValue, "PRIMARY KEY after the columns that name a row; or CREATE SOURCE, to count each change as an event",
			"a table of Debezium's changes needs a primary key")
	case names != nil || s.readsRows():
		s.table = true
		s.node.add(bare(envelope, "table", "true"))
	}
	return nil
}

// setUnique translates the option unique, which names columns in SQL.
func (s *source) setUnique() error {
	set := optionAt(s.create.Options, "unique")
	if set == nil || set.Kind != sql.String {
		return nil
	}
	var x scalar.Expr
	e, err := sql.ParseExpr("(" + set.Text + ")")
	if err == nil {
		x, err = scalar.Translate(e, sqltype.Type{}, s.scope)
	}
	if wrong, ok := errors.AsType[*sql.Error](err); ok {
		return sql.Errorf(set, wrong.Code, "the columns of a record's id: 'order_id', or 'shop, number'", "unique: %s", wrong.What)
	}
	s.node.part("unique").value = scalar.Key(x).String() // no formula: its places are within the option's value
	return err
}
