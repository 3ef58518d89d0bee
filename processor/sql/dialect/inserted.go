package dialect

import (
	"cmp"
	"slices"
	"sync"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/rewrite"
	"github.com/watershed-db/watershed/processor/sql/transpile"
)

// This file reads a table that the script inserts into. Its rows never were records of its topic, so the time at which they have
// arrived stands for Kafka's timestamp.

// insertedInput returns the columns that are written to a table. Its materialized view has no room for their arrival. So a first pass
// only notes which results need that, and in the second those translate the inserts for themselves.
func (r *result) insertedInput(o *object) *rewrite.Input {
	in := &rewrite.Input{Name: o.name, Columns: o.result.columns}
	switch {
	case !o.result.arrives:
	case r.reinserts[r.name.Text]:
		return r.AddView(r.FreeName(o.name, o.name.Text+"_rows"), r.reinserted(o))
	default:
		in.Arrival = sync.OnceValue(func() *rewrite.Column {
			r.needsArrival[r.name.Text] = true
			standIn := &field{source: &source{result: r, table: o.table}, arrival: true}
			return &rewrite.Column{Name: rewrite.ArrivedAt, Type: r.TypeNamed("timestamptz", 3), Origins: []any{standIn}}
		})
	}
	return in
}

// reinserted returns the rows of a table with their arrival.
func (r *result) reinserted(o *object) (all rewrite.Rows) {
	arrived := sql.NameAt(o.name, rewrite.UnusedName(rewrite.ArrivedAt, o.result.columns))
	defs := lists.Filter(o.table.Columns, isWritten)
	for i, in := range o.inserts {
		q := r.binder.Query(in.Select)
		q.Columns = append(slices.Clip(q.Columns), q.Arrival())
		if defs != nil {
			wider := *in
			if in.Columns != nil {
				wider.Columns = append(slices.Clip(in.Columns), arrived)
			}
			q = r.assigned(q, &wider, append(slices.Clip(defs), timestampColumn(arrived)))
		}
		if i > 0 {
			q = r.binder.Combined(sql.Compound{Pos: in.Pos, Op: "UNION", All: true}, all, q)
		}
		all = q
	}
	r.followTable(o, all)
	last := len(all.Columns) - 1
	if o.table.Key != nil {
		key := lists.Map(o.table.Key, func(n sql.Name) sql.Expr { return sql.Reference(r.Spelled(n)) })
		all = all.Selecting(all.Columns).FirstOfEach(key, []sql.Order{{Expr: sql.Reference(arrived), Descending: true, NullsFirst: true}})
	}
	hidden := all.Columns[last]
	return rewrite.Rows{Select: all.Select, Columns: all.Columns[:last], Arrival: func() *rewrite.Column { return hidden }}
}

// withUnwritten adds a table's computed columns and virtual metadata to what is written to it.
func (r *result) withUnwritten(o *object, in *rewrite.Input) *rewrite.Input {
	if lists.All(o.table.Columns, isWritten) {
		return in
	}
	q := &rewrite.Rows{Select: &sql.Select{Pos: o.name.Pos, From: in.ReadBy(o.name)}}
	written := &rewrite.Relation{Columns: in.Columns, Arrival: in.Arrival}
	metadata := new(rewrite.Relation)
	sc := r.binder.Scope(written, metadata)
	sc.Stamps = true
	virtual := map[string]sql.ColumnDef{}
	for _, def := range o.table.Columns {
		if def.Virtual {
			name := r.Spelled(def.Name).Text
			virtual[name] = def
			metadata.Columns = append(metadata.Columns, &rewrite.Column{Name: name, Type: r.Engine.TypeOf(def.Type)})
		}
	}
	metadata.Constant = func(c *rewrite.Column) sql.Expr { return r.insertedMetadata(sc, o, virtual[c.Name]) }
	needsRecord := func(e sql.Expr) bool {
		c, isColumn := e.(*sql.Column)
		return sql.IsCall(e, clocks...) || sql.IsCall(e, "unix_timestamp") && len(e.(*sql.Call).Args) == 0 || isColumn && virtual[r.Spelled(c.Path[0]).Text].Virtual
	}

	var columns []*rewrite.Column
	for _, def := range o.table.Columns {
		e := cmp.Or[sql.Expr](def.As, sql.Reference(def.Name))
		c := &rewrite.Column{Name: r.Spelled(def.Name).Text}
		c.Translate = func() {
			q.Add(sc.Item(e, c.Name))
			*c = *q.Columns[len(q.Columns)-1]
		}
		if !sql.HasPart(e, needsRecord) { // the others do no harm until they are read
			c.Load()
		}
		columns = append(columns, c)
	}
	out := rewrite.Rows{Select: q.Select, Columns: columns}
	out.Arrival = sc.ArrivalOf(out)
	return r.AddView(o.name, out)
}

// insertedMetadata returns the value of a virtual column.
func (r *result) insertedMetadata(sc *rewrite.Scope, o *object, def sql.ColumnDef) sql.Expr {
	switch key := def.Metadata.Text; {
	case key == "topic":
		return r.optionsOf(o.table).topic()
	case key != "timestamp" || sc.Arriving() == nil:
		refuse(def.Name, "a second script that reads the topic", "the rows that this script inserts into %s have no %s", o.written, strict.Shorten(key))
	}
	r.note(def.Name, "replaced: the timestamp of the records of %s by that of the latest record that each is made of", o.written)
	e, arrived := sc.Arrived(def.Name)
	return must(r.Assign(transpile.Typed{Expr: e, Type: arrived.Type}, def.Type)).Expr
}
