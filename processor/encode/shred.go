package encode

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// Leaf is a value without parts, with its place in a row as Parquet describes it.
type Leaf struct {
	Levels
	Column *sinks.FlatColumn // its type; nil if the value is null
	Value  crdt.Value        // in the one kind of that type. A time is its microseconds, and a date its days
}

// Levels are the number of a leaf column, depth first, and the repetition and definition levels of a value in it.
type Levels struct{ Index, Repetition, Definition int }

// Shredder splits flat rows into leaves. It is immutable.
type Shredder struct {
	columns []sinks.FlatColumn
	members []Member
}

// NewShredder returns one for some columns of a stage's rows.
func NewShredder(stage *plan.Stage, columns []sinks.FlatColumn) *Shredder {
	return &Shredder{columns, lists.Map(columns, func(c sinks.FlatColumn) Member { return MemberOf(stage, c.From) })}
}

// Shred calls take with each leaf of a row. It fails for a value that is not of its column's type, or that take refuses.
func (s *Shredder) Shred(row *rows.Row, take func(Leaf) bool) error {
	var at Levels
	for i := range s.columns {
		c, v := &s.columns[i], s.members[i](row)
		if !shredding(take).value(c, v, at, 0) {
			return fmt.Errorf("the column %s %s can't hold %.60s", c.Name, c, v.AppendJSON(nil))
		}
		at.Index += leavesOf(c)
	}
	return nil
}

// MapKey is the type of a map's keys.
var MapKey = sinks.FlatColumn{Kind: sqltype.Text, NotNull: true}

func leavesOf(c *sinks.FlatColumn) (n int) {
	if c.Parts == nil || c.Form == sqltype.MapForm {
		n = 1
	}
	for i := range c.Parts {
		n += leavesOf(&c.Parts[i])
	}
	return n
}

type shredding func(Leaf) bool

// value shreds a value within so many arrays and maps.
func (take shredding) value(c *sinks.FlatColumn, v crdt.Value, at Levels, depth int) bool {
	if v.IsNull() {
		return !c.NotNull && take.nothing(c, at)
	}
	if !c.NotNull {
		at.Definition++
	}
	v, ok := inType(c, v)
	if !ok || c.Parts == nil {
		return ok && take(Leaf{at, c, v})
	}
	parts, ok := partsOf(c, v)
	if c.Form != sqltype.RowForm {
		return take.repeated(c, parts, at, depth+1)
	}
	for _, member := range parts {
		ok = ok && take.value(member.column, member.value, at, depth)
		at.Index += leavesOf(member.column)
	}
	return ok
}

// repeated shreds the items of an array, or the entries of a map.
func (take shredding) repeated(c *sinks.FlatColumn, parts []part, at Levels, depth int) bool {
	if len(parts) == 0 {
		return take.nothing(c, at)
	}
	at.Definition++
	ok := true
	for _, p := range parts {
		item := at
		if c.Form == sqltype.MapForm {
			ok = ok && take(Leaf{at, &MapKey, crdt.Text(p.name)})
			item.Index++
		}
		ok = ok && take.value(p.column, p.value, item, depth)
		at.Repetition = depth
	}
	return ok
}

// nothing gives null to each leaf of a value that is null or empty.
func (take shredding) nothing(c *sinks.FlatColumn, at Levels) bool {
	for range leavesOf(c) {
		if !take(Leaf{Levels: at}) {
			return false
		}
		at.Index++
	}
	return true
}
