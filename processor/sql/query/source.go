// Package query runs a SELECT over jobs, tables and the catalog, and answers as PostgreSQL would. It has no evaluator of its own: expressions are
// translated to those of jobs, aggregates are those of cells, and frames those of OVER in jobs.
package query

import (
	"context"
	"errors"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
)

// Source has the relations that queries read.
type Source interface {
	// Relations lists them by name. Those without rows are among them, so that a query can say why it fails.
	Relations(ctx context.Context) ([]Relation, error)
}

// Finder is a Source that can look for one name at less cost than a list of all.
type Finder interface {
	// Find lists the relation of that name, and perhaps others. If it is not among them, Relations may still have it.
	Find(ctx context.Context, name string) ([]Relation, error)
}

// FunctionFinder is a Source that has the functions of CREATE FUNCTION.
type FunctionFinder interface {
	// FindFunction returns that of a name, or nil.
	FindFunction(ctx context.Context, name string) (*sql.CreateFunction, error)
}

// Column is a column of a relation or of a result. Its values are null, or of these kinds:
//
//	Bool, Int, Float, Text, List   the crdt.Kind of that name
//	Decimal                        KindDecimal; KindFloat for a number that has too many digits for it
//	Time                           KindText, of the form 2026-03-05T09:00:00.000Z
//	Any                            any kind
//
// A job's Float, Decimal or Time may also be the text of a special value, for which most expressions fail.
type Column struct {
	Name string
	Type sqltype.Type
}

// Relation is a job or a table.
type Relation struct {
	Name    string
	Table   bool
	FromSQL bool   // it is a job whose author has written underscores for the dashes of Name
	View    string // the name that its author has written, if that differs in more
	Columns []Column
	// Own has the positions of the columns that * and the catalog list, in that order, or is nil for all. Names find the others too.
	Own []int
	// Key has the positions of the columns of its primary key, or is nil.
	Key []int
	// NoRows says why it can't be read, as a pipe can't. It has no Columns and no Scan then, and belongs in no catalog.
	NoRows string
	// Edges is the number of its first columns whose least and greatest values it can find without reading all rows.
	Edges int
	// Scan calls s.Row once with each row that is within s.Bounds, and perhaps with others. It ends at the first error, and returns it.
	Scan func(ctx context.Context, s Scan) error
	// Changes is nil unless the relation can be subscribed to.
	Changes *Changes
	// Part returns a stage or a stored input of a job. For an unknown name, that has NoRows. Part is nil for other relations.
	Part func(ctx context.Context, name string) (Relation, error)
	// Definition returns the file of a job or a pipe, as its author wrote it. It is nil for other relations.
	Definition func(ctx context.Context) (string, error)
}

// Scan is what a query asks of a relation.
type Scan struct {
	Bounds []Bound                  // one for each column
	Row    func([]crdt.Value) error // neither changes nor keeps the row
	Notice func(text string)        // takes what the reader should know about the rows
	// Region is that of the Session.
	Region string
	// EdgesOnly lets the relation leave out any rows, as long as the others have the least and greatest values of its Edges columns.
	EdgesOnly bool
}

// Bound says which values of a column can be in the result. The zero Bound allows all; no other allows null.
type Bound struct {
	Values    []crdt.Value // sorted, and each once; nil for any
	Low, High crdt.Value   // inclusive; null for none. They enclose Values
}

// Errors of a Relation's Scan.
var (
	ErrGone    = errors.New("the job or table that the query reads was deleted")
	ErrChanged = errors.New("the job or table that the query reads was recreated with different columns")
)

// ErrEnough is the error of a Scan's Row when the query needs no more rows.
var ErrEnough = errors.New("enough rows")
