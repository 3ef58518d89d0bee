package mysql

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/encode"
	"github.com/watershed-db/watershed/processor/plan"
)

// table is a sink's table, as one generation sees it.
type table struct {
	spec     emit.Spec
	sink     sinks.MySQLSink
	database string

	columns     []*column // those of the key come first
	key, values []*column

	// adopt sets these, and each column's field.
	others    []string // the columns that only other generations write
	maxPacket int
	serial    bool // the server numbers its rows
}

// column is a column that the outlet writes.
type column struct {
	field
	declared sinks.FlatColumn
	member   encode.Member
	inKey    bool
	zone     *time.Location // of the job's local times

	parsedType   string // whose labels were parsed last
	parsedLabels []string
}

func newTable(spec emit.Spec, database string) *table {
	t := &table{spec: spec, sink: spec.Sinks[0].(sinks.MySQLSink), database: database}
	flat := t.sink.Flat
	members := slices.Concat(spec.Stage.KeyColumns(), spec.Stage.ValueColumns())
	for _, d := range slices.Concat(flat.Key, lists.Filter(flat.Columns, func(d sinks.FlatColumn) bool { return !flat.InKey(d) })) {
		member, _ := lists.Find(members, func(m plan.RowColumn) bool { return m.Name == d.From })
		if d.Kind == sqltype.Any && member.Type == plan.RowNumber {
			d.Kind = sqltype.Decimal
		}
		c := &column{declared: d, member: encode.MemberOf(spec.Stage, d.From), inKey: flat.InKey(d)}
		c.zone = stored.ZoneOf(flat)
		t.columns = append(t.columns, c)
	}
	t.key, t.values = t.columns[:len(flat.Key)], t.columns[len(flat.Key):]
	return t
}

// String returns the table's quoted name.
func (t *table) String() string { return t.sibling(t.sink.Table) }

// sibling returns the quoted name of a table in the same database.
func (t *table) sibling(name string) string { return quote(t.database) + "." + quote(name) }

// reading is the purpose of connections that must not queue behind the table's writers.
func (t *table) reading() string { return "read " + t.String() }

// tableNames lists the tables that a transaction writes.
func (t *table) tableNames() []string {
	return []string{sinks.MySQLCursors, sinks.MySQLVersions, t.sink.Table}
}

func (c *column) quoted() string { return quote(c.declared.Name) }

// named returns the column of a name, or nil.
func named(columns []*column, name string) *column {
	c, _ := lists.Find(columns, func(c *column) bool { return strings.EqualFold(c.declared.Name, name) })
	return c
}

// ofSiblings returns the columns that the job's other generations write.
func (t *table) ofSiblings() (columns []sinks.FlatColumn) {
	for _, other := range t.spec.Others() {
		for _, sink := range other.Plan.Emit.SinksOf(sinks.OutletOf(t.sink)) {
			columns = append(columns, sinks.TraitsOf(sink).Flat.Columns...)
		}
	}
	return columns
}

// adopt takes the types of the columns from a schema. It fails with emit.ErrShape unless the table can take the job's rows, once some
// columns are added.
func (t *table) adopt(s *schema, added []*column) error {
	if hazard := t.hazard(s); hazard != "" {
		return fmt.Errorf("%w: %s", emit.ErrLossy, hazard)
	}
	var wrong []string
	for _, c := range t.columns {
		f, found := s.field(c.declared.Name)
		c.field = f
		switch {
		case slices.Contains(added, c):
		case !found:
			wrong = append(wrong, "it lacks the column "+t.define(c, s))
		case f.generated:
			wrong = append(wrong, fmt.Sprintf("its column %s is generated", c.quoted()))
		case !c.fits():
			wrong = append(wrong, fmt.Sprintf("its column %s is %s: make it %s", c.quoted(), strings.TrimSpace(f.fullType+" "+f.charset), t.typeFor(c, s)))
		}
	}
	t.others, t.maxPacket, t.serial = nil, s.maxPacket, false
	theirs := t.ofSiblings()
	for _, f := range s.fields {
		switch {
		case named(t.columns, f.name) != nil || f.generated:
		case f.autoIncrement:
			t.serial = true
		case !f.nullable && !f.hasDefault:
			wrong = append(wrong, fmt.Sprintf("its column %s is NOT NULL without a default, and the job does not write it", quote(f.name)))
		case slices.ContainsFunc(theirs, func(d sinks.FlatColumn) bool { return strings.EqualFold(d.Name, f.name) }):
			t.others = append(t.others, f.name)
		}
	}
	isKey := func(index []indexPart) bool { return len(index) == len(t.key) && t.coversKey(index) }
	if !slices.ContainsFunc(slices.Collect(maps.Values(s.unique)), isKey) {
		wrong = append(wrong, "it lacks "+t.primaryKey())
	}
	if wrong != nil {
		return fmt.Errorf("%w: table %s: %s", emit.ErrShape, t, strings.Join(wrong, "; "))
	}
	return nil
}

// hazard says how the tables would lose rows, or returns "".
func (t *table) hazard(s *schema) string {
	for _, name := range t.tableNames() {
		switch engine, there := s.engines[name]; {
		case there && engine == "":
			return t.sibling(name) + " is a view: name the table itself"
		case there && engine != "InnoDB":
			return fmt.Sprintf("table %s has the engine %s, and rows must commit together with their cursor: ALTER TABLE %[1]s ENGINE = InnoDB", t.sibling(name), engine)
		}
	}
	isSerial := func(part indexPart) bool {
		f, _ := s.field(part.column)
		return f.autoIncrement && named(t.columns, f.name) == nil
	}
	for _, name := range lists.SortedKeys(s.unique) {
		if index := s.unique[name]; !t.coversKey(index) && !slices.ContainsFunc(index, isSerial) {
			return fmt.Sprintf("the unique index %s of table %s lacks a part of the sink's %s, so an upsert could overwrite another key's row", quote(name), t, t.primaryKey())
		}
	}
	return ""
}

// coversKey reports whether an index has the whole of each column of the key.
func (t *table) coversKey(index []indexPart) bool {
	return lists.Count(index, func(part indexPart) bool { return !part.prefix && named(t.key, part.column) != nil }) == len(t.key)
}
