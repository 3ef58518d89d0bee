package sqlshell

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/query"
)

// HistoryFile is in the user's home folder.
const HistoryFile = ".watershed_history"

const promptHelp = `SELECT ... ;  read rows; a statement may have several lines, and ends with a semicolon
\dt           list jobs and tables
\d NAME       show the columns of one
\?            show this help
\q            quit, as Ctrl-D does
Ctrl-C        cancel the query, or discard what is typed
Up, Down      go through earlier statements
`

var errQuit = errors.New("quit")

// Prompt runs what is typed, until the user quits.
func (s *Shell) Prompt(ctx context.Context, terminal *os.File) error {
	if _, err := s.Connect(ctx); err != nil {
		return err
	}
	ctx, stop := signal.NotifyContext(context.WithoutCancel(ctx), syscall.SIGTERM) // Ctrl-C cancels the command's own
	defer stop()
	h := s.history()
	defer func() {
		if err := h.Close(); err != nil {
			fmt.Fprintf(s.Stderr, "watershed: warning: the history is not saved: %v\n", err)
		}
	}()
	fmt.Fprintln(s.Stderr, `Statements end with a semicolon. \dt lists jobs and tables, \? shows help, and \q quits.`)
	r := newTerminal(terminal, s.Stderr, h)
	for {
		st, err := r.next(ctx)
		if errors.Is(err, io.EOF) || ctx.Err() != nil {
			return nil
		} else if err != nil {
			return err
		}
		running, stop := signal.NotifyContext(ctx, os.Interrupt)
		err = s.run(running, st.Text)
		canceled := running.Err() != nil
		stop()
		switch e, inSQL := errors.AsType[*sql.Error](err); {
		case err == nil:
			continue
		case errors.Is(err, errQuit):
			return nil
		case canceled:
			fmt.Fprintln(s.Stderr, "\ncanceled")
		case inSQL && e.Line > 0:
			fmt.Fprintf(s.Stderr, "error: %s\n%s", output.Printable(e.Message()), st.show(e.Pos))
		default:
			fmt.Fprintf(s.Stderr, "error: %s\n", output.Printable(strings.ReplaceAll(err.Error(), "\n", "; ")))
		}
		r.discard()
	}
}

// history opens the user's history. The prompt works without one.
func (s *Shell) history() *history {
	home, err := os.UserHomeDir()
	if err == nil {
		var h *history
		if h, err = openHistory(filepath.Join(home, HistoryFile)); err == nil {
			return h
		}
	}
	fmt.Fprintf(s.Stderr, "watershed: warning: the history is not saved: %v\n", err)
	return new(history)
}

// command runs a line that begins with a backslash.
func (s *Shell) command(ctx context.Context, line string) error {
	command, name, _ := strings.Cut(strings.TrimRight(line, " ;"), " ")
	name = strings.Trim(name, ` "`)
	switch {
	case command == `\q`:
		return errQuit
	case command == `\?` || command == `\h`:
		_, err := io.WriteString(s.Stdout, promptHelp)
		return err
	case command != `\d` && (command != `\dt` || name != ""):
		return fmt.Errorf(`unknown command %s; expected \dt, \d NAME, \? or \q`, strict.Shorten(line))
	}
	source, err := s.Connect(ctx)
	if err != nil {
		return err
	}
	all, err := source.Relations(ctx)
	if err != nil {
		return err
	}
	if name != "" {
		return s.describe(all, name)
	}
	return s.printPairs("name", "kind", lists.Map(lists.Filter(all, func(r query.Relation) bool { return r.NoRows == "" }), func(r query.Relation) [2]string {
		return [2]string{r.Name, map[bool]string{false: "job", true: "table"}[r.Table]}
	}))
}

// describe prints the columns of a relation.
func (s *Shell) describe(all []query.Relation, name string) error {
	plain := func(name string) string { return strings.ReplaceAll(strings.ToLower(name), "-", "_") }
	i := slices.IndexFunc(all, func(r query.Relation) bool { return plain(r.Name) == plain(name) })
	if i < 0 {
		return fmt.Errorf("relation %q does not exist%s", name, strict.DidYouMean(name, lists.Map(all, func(r query.Relation) string { return r.Name })))
	}
	if all[i].NoRows != "" {
		return errors.New(all[i].NoRows)
	}
	return s.printPairs("column", "type", lists.Map(all[i].Columns, func(c query.Column) [2]string {
		switch c.Type.Kind {
		case sqltype.List, sqltype.Any, sqltype.JSON, sqltype.Timestamp, sqltype.Timestamptz: // messages don't tell their forms apart
			return [2]string{c.Name, c.Type.Widened().Notation()}
		}
		return [2]string{c.Name, c.Type.String()}
	}))
}

func (s *Shell) printPairs(left, right string, pairs [][2]string) error {
	out := output.NewValues(s.Stdout, s.Format, []string{left, right})
	for _, p := range pairs {
		if err := out.Add(lists.Map(p[:], crdt.Text)); err != nil {
			return err
		}
	}
	return out.Close()
}
