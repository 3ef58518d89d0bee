package runcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/bounded"
	"github.com/watershed-db/watershed/processor/encode"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/processor/sqljob"
)

// printRows prints all rows of a run and returns their number.
func printRows(ctx context.Context, stage *plan.Stage, r runResult, stdout io.Writer, f output.Format) (count uint64, err error) {
	printer := jsonPrinter
	if r.flat != nil {
		printer = r.flatPrinter
	} else if f == output.Table || f == output.CSV {
		printer = columnPrinter
	}
	add, end := printer(stage, stdout, f)
	err = r.rows(func(row *rows.Row) error {
		if count++; count%1024 == 0 && ctx.Err() != nil {
			return ctx.Err()
		}
		return add(row)
	})
	if err == nil {
		err = end()
	}
	if err != nil && !errors.Is(err, bounded.ErrMemory) {
		err = fmt.Errorf("print rows: %w", err)
	}
	return count, err
}

// jsonPrinter prints rows as objects: one on each line, or in an array.
func jsonPrinter(stage *plan.Stage, stdout io.Writer, f output.Format) (add func(*rows.Row) error, end func() error) {
	w := bufio.NewWriterSize(stdout, 1<<16)
	begin, between, last := "", "\n", "\n"
	if f == output.JSON {
		begin, between, last = "[", ",\n", "]\n"
	}
	line, empty := []byte(begin), true
	key := shownKeyOf(stage)
	printer := rows.NewJSON(stage.Public()).WithoutDocuments()
	add = func(row *rows.Row) error {
		if !empty {
			line = append(line, between...)
		}
		line = printer.AppendRow(line, key.of(row), false)
		_, err := w.Write(line)
		line, empty = line[:0], false
		return err
	}
	return add, func() error {
		if !empty || f == output.JSON {
			_, _ = w.Write(append(line, last...)) // Flush returns the error
		}
		return w.Flush()
	}
}

// flatPrinter prints rows as the records of a pipe, or with the columns that a view declares.
func (r runResult) flatPrinter(stage *plan.Stage, stdout io.Writer, f output.Format) (add func(*rows.Row) error, end func() error) {
	p := output.NewValues(stdout, f, lists.Map(r.flat, func(c sqljob.Column) string { return c.Name }))
	members := lists.Map(r.flat, func(c sqljob.Column) encode.Member {
		return encode.MemberOf(stage, stage.Plan.Outward.Written.MemberOf(c.Member))
	})
	values := make([]crdt.Value, len(members))
	return func(row *rows.Row) error {
		for i, member := range members {
			values[i] = member(row)
			if r.flat[i].Date && !values[i].IsNull() {
				date, _, _ := strings.Cut(values[i].Text(), "T")
				values[i] = crdt.Text(date)
			}
		}
		return p.Add(values)
	}, p.Close
}

// columnPrinter prints rows as a table or as CSV. The row of a fold has one time instead of a window.
func columnPrinter(stage *plan.Stage, stdout io.Writer, f output.Format) (add func(*rows.Row) error, end func() error) {
	names := []string{"time"}
	if stage.Needs().Queries {
		names = []string{"window_start", "window_end"}
	}
	if slices.ContainsFunc(stage.ValueColumns(), func(c plan.RowColumn) bool { return stage.Needs().Queries && slices.Contains(names, c.Name) }) {
		names = nil
	}
	times := len(names)
	key := shownKeyOf(stage)
	for _, c := range slices.Concat(key.columns, stage.ValueColumns()) {
		names = append(names, c.Name)
	}
	p := output.NewValues(stdout, f, names)
	var values []crdt.Value
	return func(row *rows.Row) error {
		var bounds [2]crdt.Value
		if !row.Global() {
			bounds = [2]crdt.Value{output.Bound(row.Start), output.Bound(row.End)}
		}
		values = append(append(append(values[:0], bounds[:times]...), key.of(row).KeyValues...), row.Values...)
		return p.Add(values)
	}, p.Close
}

// shownKey is the public key of a stage's rows without their opaque ids. A run has no secret to make those of, and retracts no row.
type shownKey struct {
	stage   *plan.Stage
	columns []plan.RowColumn
	row     rows.Row
}

func shownKeyOf(stage *plan.Stage) *shownKey {
	k := &shownKey{stage: stage, columns: stage.Public().KeyColumns()}
	if stage.Opaque {
		k.columns = k.columns[:len(k.columns)-1]
	}
	return k
}

// of returns a row with that key. It is valid until the next call.
func (k *shownKey) of(row *rows.Row) *rows.Row {
	if !k.stage.Opaque {
		return row
	}
	values := k.row.KeyValues[:0]
	for _, member := range k.stage.ShownMembers() {
		values = append(values, row.KeyValues[member])
	}
	k.row = *row
	k.row.KeyValues = values
	return &k.row
}
