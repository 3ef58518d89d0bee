package dialect

import (
	"slices"
	"strings"
	"sync"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
	"github.com/watershed-db/watershed/processor/sql/scalar"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// source is a table with a connector, as one result reads it.
type source struct {
	*result
	reading
	table   *sql.Connected
	columns []*rewrite.Column
	arrival rewrite.Arrival
	fields  []*field        // of each column
	defs    []sql.ColumnDef // the computed columns that are read, each after those that it needs

	// What the result does with the source's times decides which of them is its event time.
	byWatermark bool
	byArrival   bool
	byTimestamp bool // Kafka's own, which may go back
	// firstByArrival says that the first record of each key is kept. settleNumberings decides whether that makes it go byArrival.
	firstByArrival bool
	watermarkRead  *sql.Call // a CURRENT_WATERMARK of it; nil without

	lookedUp bool // FOR SYSTEM_TIME reads it
	keyed    bool // that gives the primary key of its events a meaning
}

// field is a column of a source.
type field struct {
	source  *source
	def     sql.ColumnDef
	arrival bool // it is PROCTIME()
	read    bool
	raw     *sql.ColumnDef // the field that it is computed from, where the engine reads values in its own way
}

// fieldsOf returns the fields of sources that a column hands on as they are.
func fieldsOf(c *rewrite.Column) []*field {
	return lists.Map(c.Origins, func(origin any) *field { return origin.(*field) })
}

func (f *field) hasWatermark() bool {
	w := f.source.table.Watermark
	return w != nil && w.Column.Text == f.def.Name.Text
}

// useAsTime notes that a window, a join or an order goes by the column.
func useAsTime(c *rewrite.Column) {
	for _, f := range fieldsOf(c) {
		s := f.source
		s.byArrival = s.byArrival || f.arrival
		s.byWatermark = s.byWatermark || f.hasWatermark()
		s.byTimestamp = s.byTimestamp || (f.def.Metadata != nil && f.def.Metadata.Text == "timestamp")
	}
}

// isArrival reports whether the column is PROCTIME().
func isArrival(c *rewrite.Column) bool {
	return slices.ContainsFunc(fieldsOf(c), func(f *field) bool { return f.arrival })
}

// tableInput returns the rows of a table with a connector.
func (r *result) tableInput(o *object, hints []sql.Option) *rewrite.Input {
	s := &source{result: r, table: o.table, reading: r.optionsOf(o.table, hints...).reading()}
	if s.table.Columns == nil || s.table.Star != (sql.Pos{}) {
		refuse(o.name, "the columns that the script reads, with their types; in RisingWave, a schema.registry gives them", "%s declares no columns", o.written)
	}
	r.Count(o.name, len(s.topics)*len(s.table.Columns))
	s.arrival = sync.OnceValue(s.addArrival)
	r.sources = append(r.sources, s)
	for _, def := range s.table.Columns {
		s.declare(def)
	}
	if s.isMultiset() {
		return s.multiset(o.name)
	}
	var all rewrite.Rows
	for i, topic := range s.topics {
		in := &rewrite.Input{Name: o.name, Columns: s.columns, Arrival: s.arrival}
		r.sourceOf[in] = s
		r.order = append(r.order, input{in, func(name sql.Name) sql.Statement { return s.create(name, topic) }})
		if len(s.topics) == 1 && s.since == nil && !s.dropsRepeats() {
			return in
		}
		q := s.records(in)
		if i > 0 {
			q = r.binder.Combined(sql.Compound{Pos: topic.Pos, Op: "UNION", All: true}, all, q)
		}
		all = q
	}
	return r.AddView(o.name, all)
}

// dropsRepeats reports whether the source is a table that keeps one of the events of each primary key.
func (s *source) dropsRepeats() bool { return !s.isFlink() && s.changes == "" && s.table.Key != nil }

// records returns those records of one topic that the connector gives.
func (s *source) records(in *rewrite.Input) rewrite.Rows {
	at := s.table.Name
	q := rewrite.Rows{Select: &sql.Select{Pos: at.Pos, From: in.ReadBy(at)}}
	for _, c := range s.columns {
		c.Load()
		q.Add(sql.Reference(sql.NameAt(at, c.Name)), *c)
	}
	if s.since != nil {
		s.stamped = true
		q.Where = sql.Fill(s.since, `"$timestamp" >= to_timestamp_ltz($1, 3)`, s.since)
	}
	if !s.dropsRepeats() {
		return q
	}
	last := s.keeps == "overwrite"
	if last {
		s.byArrival = true
	} else {
		s.firstByArrival = true
	}
	return s.oneOfEachKey(q, last)
}

const recordTime = "$timestamp"

// declare adds a column. It is translated when it is first read, so one that Watershed lacks does no harm until then.
func (s *source) declare(def sql.ColumnDef) {
	if s.reader != "" && !s.isFlink() {
		def = s.folded(def)
		// RisingWave leaves out a record whose primary key it can't read.
		def.NotNull = def.NotNull || (s.dropsRepeats() && s.inPrimaryKey(def) && def.Metadata == nil)
	}
	written := def.Type.String()
	if def.Metadata != nil || s.format == "raw" || (s.keyFormat == "raw" && s.inKey(def)) {
		def.Type = bytesAsText(def.Type)
	}
	f := &field{source: s, def: def, arrival: sql.IsCall(def.As, "proctime")}
	c := &rewrite.Column{Name: s.Spelled(def.Name).Text, Type: s.Engine.TypeOf(def.Type), Origins: []any{f}}
	c.Translate = func() {
		f.read = true
		if strings.Contains(c.Name, ".") && def.As == nil && def.Metadata == nil {
			refuse(def.Name, "a name without dots; ROW<...> for a nested field", "a field with a dot in its name is not supported")
		}
		if s.framedKey && def.Metadata != nil && def.Metadata.Text == "key" {
			refuse(def.Name, "the other columns by their names, among which are the key's fields", "%s has the bytes of a key with a schema, which can't be read", strict.Shorten(c.Name))
		}
		if def.Type.String() != written {
			c.Type = c.Type.AsBytes()
			s.note(def.Name, "replaced: the bytes of %s by the text that they are in UTF-8. Other bytes make a record invalid", strict.Shorten(c.Name))
		}
		if def.Metadata != nil && def.Metadata.Text == "headers" {
			c.Type = c.Type.AsHeaders(def.Type.String() != written)
		}
		if def.Metadata != nil && s.Zone != "" && c.Type.IsTimestamp() && !c.Type.IsInstant() {
			s.addLocal(f)
		}
		if def.As == nil {
			s.readAsEngine(f)
			return
		}
		if f.arrival {
			s.noteClock(def.As.(*sql.Call))
			c.Type = s.TypeNamed("timestamptz", 3)
			s.defs = append(s.defs, timestampColumn(s.Spelled(def.Name)))
			return
		}
		defer s.Enter(def.Name)()
		sc := s.binder.Scope(&rewrite.Relation{Columns: s.columns, Arrival: s.arrival})
		sc.Stamps = true
		x := sc.Expr(def.As)
		if def.Type.Name != "" {
			x = must(s.Assign(x, def.Type))
		}
		c.Type = x.Type
		s.defs = append(s.defs, sql.ColumnDef{Name: s.Spelled(def.Name), As: x.Expr})
	}
	s.columns = append(s.columns, c)
	s.fields = append(s.fields, f)
}

// folded returns a column with the names that RisingWave looks for first.
func (s *source) folded(def sql.ColumnDef) sql.ColumnDef {
	if def.Name.Text != "" {
		def.Name = s.Spelled(def.Name)
	}
	if def.Type.Parts != nil {
		def.Type.Parts = lists.Map(def.Type.Parts, s.folded)
	}
	return def
}

func (s *source) inPrimaryKey(def sql.ColumnDef) bool {
	return slices.ContainsFunc(s.table.Key, func(n sql.Name) bool { return n.Text == def.Name.Text })
}

func (s *source) inKey(def sql.ColumnDef) bool {
	return slices.ContainsFunc(s.keyFields, func(n sql.Name) bool { return n.Written == def.Name.Written })
}

// bytesAsText returns a type with texts in place of bytes. Watershed reads a record's key, headers and whole value only as texts.
func bytesAsText(t sql.Type) sql.Type {
	if t.Name == "bytes" || t.Name == "bytea" || t.Name == "varbinary" {
		return sql.Type{Pos: t.Pos, Name: "text"}
	}
	t.Parts = slices.Clone(t.Parts)
	for i, part := range t.Parts {
		t.Parts[i].Type = bytesAsText(part.Type)
	}
	return t
}

// addLocal computes a column of metadata that has an instant as the clocks of the script's zone show it.
func (s *source) addLocal(f *field) {
	name := s.Spelled(f.def.Name)
	instant := timestampColumn(sql.NameAt(name, rewrite.UnusedName(name.Text+"_instant", s.columns)))
	instant.Metadata = metadata(f.def.Metadata)
	f.def.As = must(s.Assign(transpile.Typed{Expr: sql.Reference(instant.Name), Type: s.Engine.TypeOf(instant.Type)}, f.def.Type)).Expr
	s.defs = append(s.defs, instant, sql.ColumnDef{Name: name, As: f.def.As})
	s.stamped = true
}

// create returns the source of one of the topics.
func (s *source) create(name, topic sql.Name) *sql.CreateSource {
	c := &sql.CreateSource{Pos: s.table.Pos, Name: name, Table: s.changes != "", Watermark: s.watermark()}
	if topic.Text != "" {
		c.Options = []sql.Option{option(topic, "topic", topic.Text)}
	}
	c.Options = append(c.Options, s.optionsWithStartup()...)
	if c.Table && c.Watermark != nil && !slices.ContainsFunc(c.Options, func(o sql.Option) bool { return nameOf(o) == "max_future" }) {
		c.Options = append(c.Options, option(c.Watermark.Column, "max_future", "none")) // no change is implausible to those engines
	}
	if c.Watermark != nil {
		c.Options = s.withIdleTimeout(c.Options)
	}
	if s.goesByProcessingTime() && !slices.ContainsFunc(c.Options, func(o sql.Option) bool { return nameOf(o) == "processing_time" }) {
		c.Options = append(c.Options, ownOption(topic, "processing_time", "true"))
	}
	if s.Checks.Written && s.format != "csv" && !s.written {
		c.Options = append(c.Options, option(topic, "read_as.minus_zero", "invalid"))
	}
	nulls, ok := lists.Find(c.Options, says("mistyped", "null"))
	if ok && slices.ContainsFunc(c.Options, func(o sql.Option) bool { return o.Path[0] == "read_as" }) {
		refuse(nulls, "no such option; Flink's JSON has json.ignore-parse-errors", "%smistyped = 'null' is not supported where a key ignores errors, or the sign of -0 would show", ownPrefix)
	}
	for _, n := range s.table.Key {
		if c.Table {
			c.Key = append(c.Key, s.named(n))
		} else if s.isFlink() && !s.keyed {
			s.note(s.table.Key[0], "ignored: the primary key of a topic of events")
		}
	}
	for _, f := range s.fields {
		if def, ok := s.stored(f); ok {
			c.Columns = append(c.Columns, def)
			if s.format == "raw" && def.Metadata == nil {
				c.Options = append(c.Options, option(def.Name, "whole", def.Name.Written))
			}
		}
	}
	c.Columns = append(c.Columns, s.defs...)
	if s.changes == "debezium" && c.Key == nil && s.isFlink() && !s.isMultiset() && !s.numbered {
		s.keyByRecord(c)
	}
	if c.Columns == nil { // records are only counted
		c.Columns = []sql.ColumnDef{timestampColumn(sql.NameAt(name, rewrite.ArrivedAt))}
	}
	return c
}

// keyByRecord gives a table of Debezium's changes the key that its records have, which is the primary key in the database.
func (s *source) keyByRecord(c *sql.CreateSource) {
	if s.format != "json" { // the bytes of other keys change with their schemas
		return
	}
	c.Key = []sql.Name{sql.NameAt(s.table.Name, "$key")}
	s.note(s.table.Name, "replaced: a table without a primary key by one with a row for each key of its records. A record without a key is invalid")
}

// named reads one of the source's columns, and returns its name.
func (s *source) named(n sql.Name) sql.Name {
	return sql.NameAt(n, s.binder.Scope(&rewrite.Relation{Columns: s.columns}).Find(n).Name)
}

// stored returns the declaration of a column that records have, unless it is of no use and could be refused.
func (s *source) stored(f *field) (_ sql.ColumnDef, ok bool) {
	if f.raw != nil {
		return *f.raw, true
	}
	if f.def.As != nil {
		return f.def, false
	}
	def := sql.ColumnDef{Name: f.def.Name, Type: s.Engine.Declare(f.def.Type), NotNull: f.def.NotNull, OnEmpty: f.def.OnEmpty}
	if s.isFlink() {
		def.Name = s.Spelled(def.Name)
	}
	if s.written { // all jobs that read it must declare the same columns
		def.Name, def.Default = s.Spelled(def.Name), s.defaultOf(def.Name)
		return def, true
	}
	inKey := s.inKey(def)
	_, unknown := scalar.TypeOf(def.Type)
	switch {
	case !f.read && (f.def.Metadata != nil || inKey):
		return def, false
	case f.def.Metadata != nil:
		def.Metadata = metadata(f.def.Metadata)
		s.stamped = s.stamped || def.Metadata.Text == "timestamp"
	case inKey && s.keyFormat != "json" && s.keyFormat != "avro" && (s.changes == "" || s.format == "raw"):
		def.Metadata = text(def.Name, "key")
	case inKey && (s.keyFormat == "json" || s.keyFormat == "avro") && (s.changes == "" || s.keyPrefix != "" || s.format == "raw"):
		def.Metadata = text(def.Name, "key."+strings.TrimPrefix(def.Name.Written, s.keyPrefix))
	case !f.read && (unknown != nil || strings.Contains(def.Name.Text, ".")):
		def.Type = sql.Type{Pos: def.Type.Pos, Name: "text"}
		return def, s.format == "csv" // there each column has its position
	}
	return def, true
}

// envelopeFields has the field of Debezium's envelope for each of Flink's keys of metadata.
var envelopeFields = map[string]string{
	"value.ingestion-timestamp": "ts_ms",
	"value.source.timestamp":    "source.ts_ms",
	"value.source.database":     "source.db",
	"value.source.schema":       "source.schema",
	"value.source.table":        "source.table",
}

func metadata(key *sql.Literal) *sql.Literal {
	if name, ok := envelopeFields[key.Text]; ok {
		return text(key, "envelope."+name)
	}
	return key
}

// watermark returns the WATERMARK of the translation, or nil. Without one, records go by Kafka's timestamp and then by the log. That is the
// order of their arrival, which the other engines follow wherever a query names no time.
func (s *source) watermark() *sql.Watermark {
	w := s.table.Watermark
	switch {
	case s.watermarkRead != nil && (s.batch || s.byArrival):
		refuse(s.watermarkRead, "a streaming job that goes by event time alone", "CURRENT_WATERMARK is not supported in batch mode, or in a job that goes by the table's PROCTIME()")
	case w == nil || s.batch:
		return nil
	case s.byArrival && (s.byWatermark || !s.isFlink()):
		s.note(w.Column, "ignored: this WATERMARK in %s, which goes by the order of arrival. No record is late, and windows by it are sent whenever they change", s.name.Text)
		return nil
	case s.isFlink() && !s.byWatermark:
		s.note(w.Column, "ignored: this WATERMARK in %s, where nothing goes by it", s.name.Text)
		return nil
	case !s.isFlink():
		s.note(w.Column, "replaced: dropping all records behind the WATERMARK. A record is late only if its window has closed")
	}
	if s.firstByArrival {
		s.note(w.Column, "replaced: the order of arrival in %s, which also goes by this WATERMARK, by that of Kafka's timestamps and then of offsets", s.name.Text)
	}
	return &sql.Watermark{Column: s.named(w.Column), As: sql.Rewrite(w.As, func(e sql.Expr) sql.Expr {
		if c, ok := e.(*sql.Column); ok && len(c.Path) == 1 {
			return sql.Reference(s.named(c.Path[0]))
		}
		return nil
	})}
}
