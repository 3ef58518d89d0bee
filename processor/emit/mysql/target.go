package mysql

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/stored"
	"github.com/watershed-db/watershed/processor/rows"
)

// target reads a table back.
type target struct {
	*table
	opener *Opener
	pool   *pool // nil when closed
	exists bool  // Scan has found the table and its versions
}

// Read implements emit.Readable.
func (o *Opener) Read(_ context.Context, spec emit.Spec) (emit.Target, error) {
	t, p, err := o.connect(spec)
	if err != nil {
		return nil, err
	}
	return &target{table: t, opener: o, pool: p}, nil
}

// History implements emit.Target.
func (t *target) History() bool { return false }

func (t *target) read(ctx context.Context, do func(*conn) error) error {
	return t.pool.use(ctx, t.reading(), do)
}

// Scan implements emit.Target. It holds no connection and no snapshot between pages.
func (t *target) Scan(ctx context.Context, after int64, see func(*emit.Held) error) error {
	if err := t.read(ctx, func(c *conn) error { return t.inspect(ctx, c) }); err != nil || !t.exists {
		return err
	}
	windows := fmt.Sprint("window_end > ", after)
	if err := t.scanDisplaced(ctx, windows, see); err != nil {
		return err
	}
	for pages := (pager{table: t.table, condition: windows}); !pages.done; {
		var page []*emit.Held
		err := t.read(ctx, func(c *conn) (err error) {
			page, err = t.readPage(ctx, c, &pages)
			return err
		})
		if err != nil {
			return err
		}
		for _, h := range page {
			if err := see(h); err != nil {
				return err
			}
		}
	}
	return nil
}

func (t *target) inspect(ctx context.Context, c *conn) error {
	var s schema
	if err := c.run(ctx, t.describe(&s)...); err != nil {
		return err
	}
	for _, name := range []string{t.sink.Table, sinks.MySQLVersions} {
		if !s.has(name) {
			return t.checkMissing(ctx, c, name)
		}
	}
	t.exists = true
	return t.adopt(&s, nil)
}

// readPage reads versions and their rows from one snapshot. A row has no Sum if it is gone, or has another generation's columns.
func (t *target) readPage(ctx context.Context, c *conn, pages *pager) (page []*emit.Held, err error) {
	versions, err := pages.next(ctx, c, beginReading)
	if err != nil {
		return nil, err
	}
	byKey := map[string]*emit.Held{}
	for _, v := range versions {
		h, err := t.held(v)
		if err != nil {
			return nil, err
		}
		page = append(page, h)
		if key, misfit := cellsOf(t.key, &h.Row); misfit == nil {
			byKey[t.hasKey(key)] = h
		}
	}
	see := func(key, values []cell) {
		if h := byKey[t.hasKey(key)]; h != nil {
			h.Sum = t.sum(values)
		}
	}
	own := join(t.others, "", func(name string) string { return " AND " + quote(name) + " IS NULL" })
	reads := whereAny(lists.SortedKeys(byKey), func(condition string) statement { return t.selectRows(t.values, condition+own, see) })
	return page, c.runWithin(ctx, pageTimeout, append(reads, commit)...)
}

func (t *target) sum(values []cell) uint64 {
	var text []byte
	for i, v := range values {
		v.String = t.values[i].normal(v.String)
		text = appendCell(text, v)
	}
	return stored.Sum(text)
}

// Expect implements emit.Target. A row that only a constraint rejects counts as missing.
func (t *target) Expect(ctx context.Context, rows []rows.Row) ([]emit.Expected, error) {
	if !t.exists {
		return stored.ExpectJSON(t.spec.Stage, rows), nil // there is nothing to compare with
	}
	changes := t.changesOf(rows)
	for _, batch := range batches(changes) {
		if err := t.read(ctx, func(c *conn) error { return t.findCollisions(ctx, c, batch) }); err != nil {
			return nil, err
		}
	}
	return lists.Map(changes, func(c *change) emit.Expected {
		if c.misfit != nil {
			return emit.Expected{}
		}
		return emit.Expected{Sum: t.sum(c.values), Kept: true}
	}), nil
}

// findCollisions sets the misfit of each change whose row another key has.
func (t *target) findCollisions(ctx context.Context, c *conn, changes []*change) error {
	versions, err := t.versionsAt(ctx, c, placesOf(changes))
	if err != nil {
		return err
	}
	rivals, err := t.rivals(ctx, c, lists.Filter(changes, func(c *change) bool { return versions[c.place].key != c.key }))
	for c, rival := range rivals {
		if rival.keepsOut(c) {
			c.collide(rival.key)
		}
	}
	return err
}

// Close implements emit.Target.
func (t *target) Close() {
	if t.pool != nil {
		t.opener.pools.release(t.pool)
		t.pool = nil
	}
}
