package query

import (
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// The codes of errors that only a query has.
const (
	ambiguousColumn sql.Code = "42702"
	wrongReference  sql.Code = "42P10"
	unknownParam    sql.Code = "42P02"
	unknownSetting  sql.Code = "42704"
	noRows          sql.Code = "42809"
	badData         sql.Code = "22000"
	outOfRange      sql.Code = "22003"
	divisionByZero  sql.Code = "22012"
	negativeLimit   sql.Code = "2201W"
	negativeOffset  sql.Code = "2201X"
	outOfMemory     sql.Code = "53200"
	tooLarge        sql.Code = "54000"
)

// Session is what a query knows of its caller.
type Session struct {
	User, Database, Version string
	Now                     time.Time
	// Setting answers current_setting. It may be nil.
	Setting func(name string) (value string, ok bool)
	// Notice takes what the caller should show beside the rows, such as a region that can't be reached. It may be nil. It is called only
	// while Rows is asked for a row, or is being stopped.
	Notice func(text string)
}

// Query is a checked SELECT. It is safe for concurrent use.
type Query struct {
	Columns []Column
	Params  []scalar.Type // none is Unknown

	sel      *sql.Select
	relation Relation
}

// Prepare checks a SELECT. It infers the types of the parameters that params lacks or gives as Unknown.
func Prepare(ctx context.Context, source Source, s *sql.Select, params []scalar.Type) (*Query, error) {
	relation, err := find(ctx, source, s.From)
	if err != nil {
		return nil, err
	}
	q := &Query{Params: slices.Clone(params), sel: s, relation: relation}
	if err := q.describe(ctx); err != nil {
		return nil, err
	}
	return q, nil
}

// Rows runs the query. args has a value for each parameter, of the kind that a Column of its type has. A row is valid until the
// next. An error is the last item: an *sql.Error, the context's, or the source's.
func (q *Query) Rows(ctx context.Context, s Session, args []crdt.Value) iter.Seq2[[]crdt.Value, error] {
	return func(yield func([]crdt.Value, error) bool) {
		errStopped := errors.New("the caller has stopped")
		err := q.run(ctx, s, args, func(row []crdt.Value) error {
			if !yield(row, nil) {
				return errStopped
			}
			return nil
		})
		if err != nil && !errors.Is(err, errStopped) {
			yield(nil, err)
		}
	}
}
