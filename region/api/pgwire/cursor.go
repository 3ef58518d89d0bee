package pgwire

import (
	"context"
	"strconv"
	"time"

	"github.com/jackc/pgx/v5/pgproto3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql"
)

// A cursor is a portal that is opened and read by statements.

func (c *session) planDeclare(ctx context.Context, d *sql.Declare, params []sqltype.Type) (*plan, error) {
	rows, err := c.planRows(ctx, d.Select, d.Subscribe, params)
	if err != nil {
		return nil, err
	}
	return &plan{params: rows.params, parts: rows.parts, act: func(by *portal) (string, error) {
		switch {
		case c.state == idle && !d.Hold:
			return "", errorf(noTransaction, "BEGIN first, or WITH HOLD", "DECLARE CURSOR can only be used in transaction blocks")
		case c.portals[d.Name] != nil:
			return "", errorf(duplicatePortal, "", "cursor %.64q already exists", d.Name)
		}
		size := by.size + max(len(by.of.text), rows.parts) + parameterSize*len(rows.columns)
		if err := c.room(size, "portals and cursors", len(c.portals), maxPortals); err != nil {
			return "", err
		}
		var f formats
		if d.Binary {
			f = formats{pgproto3.BinaryFormat}
		}
		cursor := c.open(ctx, d.Name, &statement{text: by.of.text, plan: rows}, by.args, f)
		cursor.of = by.of
		cursor.size = size
		cursor.held = d.Hold
		if d.Subscribe != nil && !d.Subscribe.Snapshot { // it has the changes from this statement on
			return "DECLARE CURSOR", c.awaitSynced(cursor)
		}
		return "DECLARE CURSOR", nil
	}}, nil
}

func (c *session) planFetch(ctx context.Context, f *sql.Fetch) (*plan, error) {
	timeout, err := timeoutOf(f)
	if err != nil {
		return nil, err
	}
	if f.Move {
		return &plan{act: func(by *portal) (string, error) { return c.move(ctx, by, f, timeout) }}, nil
	}
	cursor, err := c.cursor(f.Cursor)
	if err != nil {
		return nil, err
	}
	p := &plan{tag: "FETCH", columns: cursor.plan.columns}
	if cursor.fields[0].inBinary {
		p.formats = formats{pgproto3.BinaryFormat}
	}
	p.rows = func(ctx context.Context, _ []crdt.Value) rows {
		return func(yield func([]crdt.Value, error) bool) {
			cursor, err := c.cursor(f.Cursor) // a prepared statement outlives it
			if err == nil && !sameColumns(cursor.plan.columns, p.columns) {
				err = errOtherColumns
			}
			if err != nil {
				yield(nil, err)
				return
			}
			cursor.take(ctx, f.Count, c.patience(cursor, f.Count, timeout))(yield)
		}
	}
	return p, nil
}

const (
	// psycopgPage is how many rows psycopg 3 fetches at once for a loop over a named cursor.
	psycopgPage = 100
	// wholeCount is a timeout with which a FETCH ends only at its count.
	wholeCount = 100 * 365 * 24 * time.Hour
)

// patience returns the timeout of a FETCH. Psycopg 3 takes a page that is not full for the end of a cursor, and would leave a subscription
// without an error. It is the driver that describes a cursor after DECLARE, so its pages wait until they are full.
func (c *session) patience(cursor *portal, count int64, timeout time.Duration) time.Duration {
	if cursor.plan.follow == nil || !cursor.described || count != psycopgPage || timeout != forever {
		return timeout
	}
	if !cursor.warned {
		cursor.warned = true
		c.caller().Notice("this FETCH waits for 100 rows, since psycopg ends a loop at a shorter page: to get each row at once, " +
			"set the cursor's itersize to 1, or use stream()")
	}
	return wholeCount
}

// cursor returns a portal of a SELECT. One of a FETCH could read itself.
func (c *session) cursor(name string) (*portal, error) {
	if p := c.portals[name]; p != nil && p.plan.tag == "SELECT" {
		return p, nil
	}
	return nil, errorf(unknownPortal, "", "cursor %.64q does not exist", name)
}

// take yields the next rows of a cursor, for a statement that ends with ctx. The timeout counts only for a SUBSCRIBE.
func (p *portal) take(ctx context.Context, most int64, timeout time.Duration) rows {
	return func(yield func([]crdt.Value, error) bool) {
		more := func() bool { return true }
		if p.plan.follow != nil && !p.ended {
			p.start()
			more = p.feed.batch(timeout)
			defer func() {
				if cause := context.Cause(ctx); cause == errCancelled || cause == errTimeout { // the client drops the rows that it has got
					p.cancel(cause)
				}
			}()
		}
		for range most {
			stop := context.AfterFunc(ctx, func() { p.cancel(context.Cause(ctx)) })
			if !more() {
				stop()
				return
			}
			row, err := p.pull()
			stop()
			p.fetched = time.Now()
			if (row == nil && err == nil) || !yield(row, err) || err != nil {
				return
			}
		}
	}
}

func (c *session) move(ctx context.Context, by *portal, f *sql.Fetch, timeout time.Duration) (tag string, _ error) {
	cursor, err := c.cursor(f.Cursor)
	if err != nil {
		return "", err
	}
	if f.Rewind { // no rows are kept, so its query runs again
		cursor.end()
		cursor.begin(ctx)
		return "MOVE 0", nil
	}
	defer c.interruptible(by.cancel)()
	n := 0
	for _, err := range cursor.take(by.ctx, f.Count, timeout) {
		if err != nil {
			return "", err
		}
		n++
	}
	return "MOVE " + strconv.Itoa(n), nil
}

// endTransaction closes the portals, except the cursors WITH HOLD that a transaction has committed.
func (c *session) endTransaction(committed bool) {
	for name, p := range c.portals {
		p.lasts = p.held && (p.lasts || committed)
		if !p.lasts {
			c.closePortal(name)
		}
	}
}
