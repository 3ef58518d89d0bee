// Package pgcatalog describes jobs and tables as PostgreSQL 15 describes its own: in the relations of pg_catalog and information_schema,
// and by functions such as format_type. Queries read these like any others, so no client needs code of its own here.
//
// What Watershed lacks, such as indexes and triggers, has a relation without rows. The system's own relations are not listed in pg_class.
package pgcatalog

import (
	"cmp"
	_ "embed"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/zeebo/xxh3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
)

// The schemas.
const (
	Public      = "public" // has all jobs and tables
	system      = "pg_catalog"
	information = "information_schema"
)

var schemas = map[string]int64{system: 11, Public: 2200, information: 13000}

// IsSchema reports whether there is a schema of a name.
func IsSchema(name string) bool { return schemas[name] != 0 }

// owner is the one role, which owns everything.
const (
	owner    = "watershed"
	ownerOID = 10
)

// Column is a column of a relation.
type Column struct {
	Name string
	Type sqltype.Type
}

// Relation is a job or a table.
type Relation struct {
	Name    string
	Table   bool
	ViewOf  string // the relation that this is another name for; mostly ""
	Columns []Column
	// Materialized says that Name is that of a CREATE MATERIALIZED VIEW.
	Materialized bool

	oid int64
}

// definition returns the query of a view, and null for others.
func (r Relation) definition() crdt.Value {
	if r.ViewOf == "" {
		return crdt.Null()
	}
	return crdt.Text("SELECT * FROM " + quote(r.ViewOf))
}

// comment says what the relation is, since both are plain tables to clients.
func (r Relation) comment() string {
	if r.Table {
		return "table"
	}
	return "job"
}

// Catalog is what one run of a query sees. It is not safe for concurrent use.
type Catalog struct {
	Database, User string
	Settings       map[string]string
	// List is called once, when the relations are first needed. So all parts of a query see the same.
	List func() ([]Relation, error)
	// Definition returns the file of a job or a pipe.
	Definition func(name string) (string, error)

	listed    []Relation
	byOID     map[int64]Relation // nil until they are listed
	functions map[int64]string   // those that the query has met, by their numbers
}

// firstOID is where the numbers of users' objects begin. They end at 2³¹, since some clients read them as signed.
const firstOID = 1 << 14

// load lists the relations. A number follows from its name, so it holds from one query to the next, and on every node.
func (c *Catalog) load() error {
	if c.byOID != nil {
		return nil
	}
	all, err := c.List()
	if err != nil {
		return err
	}
	c.byOID = map[int64]Relation{}
	for _, r := range all {
		for seed := uint64(0); r.oid < firstOID || c.byOID[r.oid].oid != 0; seed++ {
			r.oid = int64(xxh3.HashStringSeed(r.Name, seed) >> 33)
		}
		c.byOID[r.oid] = r
		c.listed = append(c.listed, r)
	}
	return nil
}

// Table is a relation of the catalog.
type Table struct {
	Columns  []Column
	oid      int64
	defaults []crdt.Value
	rows     listing // nil for none
}

// Find returns a table, or nil. Without a schema it looks in pg_catalog. A function that gives rows is a table whose name ends in ().
func Find(schema, name string) *Table { return tables()[cmp.Or(schema, system)+"."+name] }

// OfKinds returns pg_class for a query that asks only for some values of relkind.
//
// Many clients list only tables and views, so jobs are listed as those. A second row for the materialized view would show each job and
// its columns twice. So a job is of that kind only to a query that would otherwise miss it.
//
// A job in SQL is a table under its name with dashes, and a view under that with underscores. psql's \d, which also asks for sequences
// and foreign tables, gets only the view.
func (t *Table) OfKinds(kinds []string) *Table {
	if lists.All([]string{"r", "v", "m", "S", "f"}, func(kind string) bool { return slices.Contains(kinds, kind) }) {
		once := *t
		once.rows = listEachOnce
		return &once
	}
	if !slices.Contains(kinds, "m") || slices.Contains(kinds, "r") || slices.Contains(kinds, "v") {
		return t
	}
	materialized := *t
	materialized.rows = listMaterialized
	return &materialized
}

// Scan calls out with each row of a table, up to the first error. A row is valid until the next.
func (c *Catalog) Scan(t *Table, out func([]crdt.Value) error) error {
	if t.rows == nil {
		return nil
	}
	row := make([]crdt.Value, len(t.Columns))
	return t.rows(c, func(f facts) error {
		for i, column := range t.Columns {
			row[i] = t.defaults[i]
			if v, ok := f[column.Name]; ok {
				row[i] = v
			}
		}
		return out(row)
	})
}

//go:embed tables.txt
var definitions string

var tables = sync.OnceValue(func() map[string]*Table {
	all := map[string]*Table{}
	var t *Table
	for line := range strings.Lines(definitions) {
		switch words := strings.Fields(line); {
		case len(words) == 0 || words[0] == "#":
		case line[0] != ' ':
			t = &Table{rows: listings[words[0]]}
			t.oid, _ = strconv.ParseInt(words[len(words)-1], 10, 64) // a view has none
			all[words[0]] = t
		default:
			for _, column := range words {
				t.define(column)
			}
		}
	}
	return all
})

var columnTypes = map[string]sqltype.Type{
	"": text, "text": text, "char": char, "oid": oid, "int": integer, "bool": boolean, "float": {Kind: sqltype.Float}, "time": {Kind: sqltype.Timestamptz},
	"regproc": regproc,
}

// define adds a column as tables.txt has it.
func (t *Table) define(column string) {
	column, value, hasValue := strings.Cut(column, "=")
	name, written, _ := strings.Cut(column, ":")
	element, isArray := strings.CutSuffix(written, "[]")
	typ := columnTypes[element]
	number, _ := strconv.ParseInt(value, 10, 64)
	var v crdt.Value
	switch {
	case isArray:
		typ = sqltype.ArrayOf(typ)
	case value == "null":
	case typ.Kind == sqltype.Bool:
		v = crdt.Bool(value == "t")
	case typ.Kind == sqltype.Int:
		v = crdt.Int(number)
	case typ.Kind == sqltype.Float:
		v = crdt.Float(float64(number))
	case hasValue || typ == char:
		v = crdt.Text(value)
	}
	t.Columns = append(t.Columns, Column{name, typ})
	t.defaults = append(t.defaults, v)
}
