package query

import (
	"context"
	"errors"
	"iter"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/logical"
)

// The codes of errors that only a query has.
const (
	wrongRecursion sql.Code = "42P19"
	manyRows       sql.Code = "21000"
	unknownParam   sql.Code = "42P02"
	noRows         sql.Code = "42809"
	badData        sql.Code = "22000"
	outOfRange     sql.Code = "22003"
	divisionByZero sql.Code = "22012"
	negativeLimit  sql.Code = "2201W"
	negativeOffset sql.Code = "2201X"
	outOfMemory    sql.Code = "53200"
	tooLarge       sql.Code = "54000"
)

// codeOf returns the code of an *sql.Error, and "" for others.
func codeOf(err error) sql.Code {
	if e, ok := errors.AsType[*sql.Error](err); ok {
		return e.Code
	}
	return ""
}

// Session is what a query knows of its caller.
type Session struct {
	User, Database, Version string
	Now                     time.Time
	Zone                    *time.Location    // one of internal/zone; nil for UTC
	Midnights               bool              // the text of a date has its time, 00:00:00
	Settings                map[string]string // for current_setting and pg_settings
	// Region is the one whose rows the caller wants of regional jobs, or "".
	Region string
	// Set runs set_config, and returns the new value. It may be nil.
	Set func(name, value string, local bool) (string, error)
	// Notice takes what the caller should show beside the rows, such as a region that can't be reached. It may be nil. It is called only
	// while Rows is asked for a row, or is being stopped.
	Notice func(text string)
}

// Query is a checked SELECT. It is safe for concurrent use.
type Query struct {
	Columns []Column
	Params  []sqltype.Type // none is Unknown
	// Parts measures the plan that the query holds. It is at most about the length of the text, unless * or an alias has multiplied that.
	Parts int

	sel       *sql.Select
	source    Source
	relations map[string]Relation            // by the names that the text has for them
	functions map[string]*sql.CreateFunction // the same; nil for a name that none has

	plan   logical.Node // no run changes it
	tables map[*logical.Table]stored
	mixes  bool // as its table
}

func newQuery(source Source, s *sql.Select, params []sqltype.Type) *Query {
	return &Query{Params: slices.Clone(params), sel: s, source: source, relations: map[string]Relation{}, functions: map[string]*sql.CreateFunction{}}
}

// Prepare checks a SELECT. It infers the types of the parameters that params lacks or gives as Unknown.
func Prepare(ctx context.Context, source Source, s *sql.Select, params []sqltype.Type) (*Query, error) {
	q := newQuery(source, s, params)
	if err := q.describe(ctx); err != nil {
		return nil, err
	}
	return q, nil
}

// Rows runs the query. args has a value for each parameter, of the kind that a Column of its type has. A row is valid until the
// next. An error is the last item: an *sql.Error, the context's, or the source's.
func (q *Query) Rows(ctx context.Context, s Session, args []crdt.Value) iter.Seq2[[]crdt.Value, error] {
	return func(yield func([]crdt.Value, error) bool) {
		errStopped := errors.New("internal signal: the caller has stopped reading the query's rows")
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
