package query

import (
	"context"
	"iter"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sql"
	"github.com/watershed-db/watershed/internal/sql/scalar"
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
}

// Prepare checks a SELECT. It infers the types of the parameters that params lacks or gives as Unknown.
func Prepare(ctx context.Context, source Source, s *sql.Select, params []scalar.Type) (*Query, error) {
	return nil, sql.Errorf(s, sql.Unsupported, "", "SELECT is not run yet")
}

// Rows runs the query. args has a value for each parameter, of the kind that a Column of its type has. A row is valid until the
// next. An error is the last item: an *sql.Error, or the source's.
func (q *Query) Rows(ctx context.Context, s Session, args []crdt.Value) iter.Seq2[[]crdt.Value, error] {
	return func(func([]crdt.Value, error) bool) {}
}
