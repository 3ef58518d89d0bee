package mysql

import (
	"context"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/internal/deferred"
	"github.com/watershed-db/watershed/processor/rows"
)

// A row is displaced while its transaction has a lock that the rival's delete needs: on the rival's row, or on the version of both. So
// whoever deletes the rival then finds the entry.

// isDisplaced is the condition for the table's displaced rows.
func (t *table) isDisplaced() string {
	return fmt.Sprintf("table_name = %s AND retry_at = %d", literal(t.sink.Table), int64(deferred.Never))
}

// forget removes the entries of displaced rows that some changes replace. It marks the changes that rank below an entry.
func (o *outlet) forget(ctx context.Context, changes []*change) error {
	var found []*deferred.Entry
	names := join(changes, ", ", func(c *change) string { return literal(o.nameOf(c.version)) })
	if err := o.tx.run(ctx, o.selectEntries(&found, "name IN ("+names+")")); err != nil {
		return err
	}
	byName := map[string]*deferred.Entry{}
	for _, e := range found {
		byName[e.Name] = e
	}
	var deletes []statement
	for _, c := range changes {
		own := o.entryOf(c.version)
		switch e := byName[own.Name]; {
		case e == nil:
		case e.Outranks(own):
			c.superseded = true
		default:
			deletes = append(deletes, o.deleteEntry(e))
		}
	}
	return o.tx.run(ctx, deletes...)
}

// displace keeps a row until its rival is deleted. One that is too large for that has only its dead letter.
func (o *outlet) displace(ctx context.Context, c *change) error {
	if !o.defers || c.superseded || c.row.Hidden {
		return nil
	}
	e := o.entryOf(c.version)
	e.Displace(o.spec, c.row, c.rival)
	e.SetReason(c.misfit)
	if upsert := o.upsertEntry(e); len(upsert.text)+packetReserve <= o.maxPacket {
		return o.tx.run(ctx, upsert)
	}
	return nil
}

// findHeirs notes the rows that the former versions of some slots have displaced. It must follow the deletes of those.
func (o *outlet) findHeirs(slots []*slot) []statement {
	slots = lists.Filter(slots, func(s *slot) bool { return s.before != nil })
	if !o.defers || slots == nil {
		return nil
	}
	rivals := join(slots, ", ", func(s *slot) string { return literal(o.nameOf(*s.before)) })
	return []statement{o.selectEntries(&o.heirs, "place IN ("+rivals+")")}
}

// inherit writes the rows whose rivals are gone, each at its own rank.
func (o *outlet) inherit(ctx context.Context) error {
	for ; len(o.heirs) > 0; o.heirs = o.heirs[1:] {
		var locked []*deferred.Entry
		if err := o.tx.run(ctx, o.lockEntry(&locked, o.heirs[0].Name, "FOR UPDATE"), o.deleteEntry(o.heirs[0])); err != nil {
			return err
		}
		for _, e := range locked {
			row, ok := e.Row(o.spec)
			if !ok {
				continue
			}
			heir := o.changesOf([]rows.Row{*row})
			heir[0].epoch, heir[0].shard = e.Epoch, e.Shard
			for _, batch := range batches(heir) {
				if err := o.apply(ctx, batch); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// eachDisplaced calls see with the pages of the generation's displaced rows that meet a condition. run runs the query for one.
func (t *table) eachDisplaced(condition string, run func(statement) error, see func([]*deferred.Entry) error) error {
	for after := ""; ; {
		var page []*deferred.Entry
		err := run(t.selectEntries(&page, fmt.Sprintf("%s AND generation = %s AND %s AND name > %s ORDER BY name LIMIT %d",
			t.isDisplaced(), literal(t.spec.GenerationName()), condition, literal(after), deferred.PageRows)))
		if err == nil {
			err = see(page)
		}
		if err != nil || len(page) < deferred.PageRows {
			return err
		}
		after = page[len(page)-1].Name
	}
}

// sweepDisplaced removes the displaced rows that meet a sweep's condition.
func (o *outlet) sweepDisplaced(ctx context.Context, voided string) error {
	if !o.defers {
		return nil
	}
	run := func(s statement) error { return o.tx.run(ctx, s) }
	return o.eachDisplaced(voided, run, func(page []*deferred.Entry) error { return o.tx.run(ctx, lists.Map(page, o.deleteEntry)...) })
}

// scanDisplaced is Scan for the displaced rows. A user who may not read them has stored none.
func (t *target) scanDisplaced(ctx context.Context, condition string, see func(*emit.Held) error) error {
	run := func(s statement) error { return t.read(ctx, func(c *conn) error { return c.run(ctx, s) }) }
	err := t.eachDisplaced(condition, run, func(page []*deferred.Entry) error { return deferred.Scan(t.spec, page, see) })
	if hasNumber(err, unknownTable, tableDenied, columnDenied) {
		return nil
	}
	return err
}

// markSuperseded marks the changes that must not be displaced, since a later version of their row is known.
func markSuperseded(changes []*change) {
	type name struct {
		place
		key string
	}
	later := map[name]bool{}
	for _, c := range slices.Backward(changes) {
		c.superseded = c.superseded || later[name{c.place, c.key}]
		later[name{c.place, c.key}] = true
	}
}
