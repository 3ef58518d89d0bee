// Package sqlshell runs queries in SQL and prints their rows: those of a script, or those that a person types at a prompt.
package sqlshell

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/query"
)

// Shell runs statements in a deployment.
type Shell struct {
	// Connect returns the relations of a node that answers now. It is called for each statement, since a prompt outlives nodes.
	Connect        func(context.Context) (query.Source, error)
	Format         output.Format
	Stdout, Stderr io.Writer
	Version        string // for version()
	User           string // for current_user; Connect may set it
}

// Script runs the statements of a text, up to the first that fails.
func (s *Shell) Script(ctx context.Context, text io.Reader) error {
	r := newScript(text)
	for {
		st, err := r.next(ctx)
		if err == nil {
			err = s.run(ctx, st.Text)
		}
		if e, ok := errors.AsType[*sql.Error](err); ok && e.Line > 0 {
			e.Pos = st.place(e.Pos)
		}
		if errors.Is(err, errQuit) || st.Text == "" && errors.Is(err, io.EOF) {
			return nil
		} else if err != nil {
			return err
		}
	}
}

// run runs one statement, or a command of the prompt.
func (s *Shell) run(ctx context.Context, text string) error {
	if strings.HasPrefix(text, `\`) {
		return s.command(ctx, text)
	}
	statements, err := sql.Parse(text)
	for i := 0; err == nil && i < len(statements); i++ {
		switch st := statements[i].(type) {
		case *sql.Select:
			err = s.query(ctx, st)
		case *sql.CreateSource, *sql.CreateView, *sql.CreateSink:
			err = sql.Errorf(st, sql.Unsupported, "it in a file, for `watershed job apply FILE.sql`", "CREATE is not run here")
		case *sql.Subscribe:
			err = sql.Errorf(st, sql.Unsupported, "`watershed watch JOB`, or a client of the SQL port", "SUBSCRIBE is not run here")
		case *sql.Copy:
			err = sql.Errorf(st, sql.Unsupported, "SELECT with --output csv, or a client of the SQL port", "COPY is not run here")
		default:
			err = sql.Errorf(st, sql.Unsupported, `SELECT, or \dt for a list of jobs and tables`, "the shell does not support settings or transactions")
		}
	}
	return err
}

func (s *Shell) query(ctx context.Context, st *sql.Select) error {
	source, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	q, err := query.Prepare(ctx, source, st, nil)
	if err != nil {
		return err
	}
	if len(q.Params) > 0 {
		return sql.Errorf(st, sql.Unsupported, "constants in their place", "parameters such as $1 are not supported in the shell")
	}
	var notices []string
	defer func() {
		for _, n := range notices {
			fmt.Fprintf(s.Stderr, "watershed: warning: %s\n", output.Printable(n))
		}
	}()
	session := query.Session{User: cmp.Or(s.User, "watershed"), Database: "watershed", Version: "Watershed " + s.Version, Now: time.Now(),
		Notice: func(text string) { notices = append(notices, text) }}
	out, rows := output.NewValues(s.Stdout, s.Format, lists.Map(q.Columns, func(c query.Column) string { return c.Name })), 0
	for row, err := range q.Rows(ctx, session, nil) {
		if err != nil && rows == 0 {
			return err
		} else if err != nil {
			return errors.Join(err, out.Flush())
		}
		if err := out.Add(row); err != nil {
			return err
		}
		rows++
	}
	if err := out.Close(); err != nil {
		return err
	}
	if s.Format == output.Table && output.IsTerminal(s.Stdout) {
		fmt.Fprintf(s.Stdout, "(%d %s)\n", rows, map[bool]string{true: "row", false: "rows"}[rows == 1])
	}
	return nil
}
