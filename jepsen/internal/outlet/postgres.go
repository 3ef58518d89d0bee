package outlet

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
)

// Mode is how a table takes versions.
type Mode string

// The modes.
const (
	Upsert Mode = "upsert"
	Append Mode = "append"
)

// Postgres returns a table in the stage's Postgres, which must be set.
func Postgres(s *stage.Stage, job Job, mode Mode) (Outlet, error) {
	pool, err := pgxpool.New(context.Background(), s.Postgres)
	if err != nil {
		return Outlet{}, err
	}
	s.Cleanup(func() { go pool.Close() }) // it would wait for a server that is frozen or cut off
	name := strings.ReplaceAll(job.Name, "-", "_") + "_" + string(mode)
	return Outlet{Kind: "PostgreSQL", Host: schedule.Postgres, InPlace: mode == Upsert, Fenced: mode == Append, Reader: &table{pool: pool, job: job, name: name},
		Entry: fmt.Sprintf(`{postgres: {dsn: "env:%s", table: %s, mode: %s}}`, stage.PostgresEnv, name, mode)}, nil
}

type table struct {
	pool *pgxpool.Pool
	job  Job
	name string
	// parsed has the rows of the last Read by their text, since most stay from one poll to the next.
	parsed map[string]Contents
}

// Read implements Reader.
func (t *table) Read(ctx context.Context) (all Contents, err error) {
	rows, err := t.texts(ctx, "SELECT row_to_json(t)::text FROM "+t.name+" t")
	if err != nil {
		return Contents{}, err
	}
	parsed := make(map[string]Contents, len(rows))
	for _, row := range rows {
		c, known := t.parsed[row]
		if !known {
			c = t.parse(row)
		}
		parsed[row], all.Versions, all.Flaws = c, append(all.Versions, c.Versions...), append(all.Flaws, c.Flaws...)
	}
	t.parsed = parsed
	rejected, err := t.texts(ctx, "SELECT row_to_json(t)::text FROM watershed_rejected t WHERE job = $1", t.job.Name)
	for _, row := range rejected {
		all.flaw("a row was rejected: %s", row)
	}
	return all, err
}

func (t *table) parse(text string) (c Contents) {
	var columns map[string]json.RawMessage
	var row []byte
	err := json.Unmarshal([]byte(text), &columns)
	if err == nil {
		inUTC(columns, "window_start", "window_end")
		asNumbers(columns, t.job.Key...)
		row, err = t.job.nest(columns)
	}
	if err != nil {
		c.flaw("row %s: %v", text, err)
		return c
	}
	c.add(t.name, row)
	return c
}

// inUTC writes the times of some columns as other sinks do.
func inUTC(columns map[string]json.RawMessage, names ...string) {
	for _, name := range names {
		var at *time.Time
		if json.Unmarshal(columns[name], &at) == nil && at != nil {
			columns[name] = strconv.AppendQuote(nil, at.UTC().Format(time.RFC3339Nano))
		}
	}
}

// asNumbers turns the digits in some columns into numbers. A table has a key from JSON as text.
func asNumbers(columns map[string]json.RawMessage, names ...string) {
	for _, name := range names {
		if n, err := strconv.Atoi(strings.Trim(string(columns[name]), `"`)); err == nil {
			columns[name] = json.RawMessage(strconv.Itoa(n))
		}
	}
}

// texts runs a query of one column. A table that the nodes have yet to create is empty.
func (t *table) texts(ctx context.Context, query string, args ...any) ([]string, error) {
	const undefinedTable = "42P01"
	rows, _ := t.pool.Query(ctx, query, args...) // rows has the error too
	texts, err := pgx.CollectRows(rows, pgx.RowTo[string])
	if refusal := new(pgconn.PgError); errors.As(err, &refusal) && refusal.Code == undefinedTable {
		return nil, nil
	}
	return texts, err
}
