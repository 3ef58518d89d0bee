package mysql

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
)

// write adds rows to the transaction, and rejects those that the table can't hold.
func (o *outlet) write(ctx context.Context, rows []rows.Row) error {
	changes := o.changesOf(rows)
	for _, batch := range batches(changes) {
		if err := o.apply(ctx, batch); err != nil {
			return err
		}
	}
	for _, c := range changes {
		if c.misfit != nil && !c.row.Hidden {
			o.letters.Add(o.spec, c.row, c.misfit)
		}
	}
	return o.inherit(ctx)
}

// sweep retracts each version that a sweep voids at its own rank, which spares one that another generation has replaced meanwhile.
func (o *outlet) sweep(ctx context.Context, sweep *rows.Row) error {
	voided := fmt.Sprintf("shard = %s AND (epoch, revision) < (%d, %d)", literal(o.spec.ShardName()), o.spec.Epoch, sweep.Revision)
	if o.spec.Stage.Window.Kind != keyspace.Global {
		voided += fmt.Sprintf(" AND window_end > %d AND window_end <= %d", sweep.Sweep, sweep.End)
	}
	if err := o.sweepDisplaced(ctx, voided); err != nil {
		return err
	}
	for pages := (pager{table: o.table, condition: voided}); !pages.done; {
		page, err := pages.next(ctx, o.tx)
		if err != nil {
			return err
		}
		if page == nil {
			break
		}
		var retractions []*change
		for _, v := range page {
			h, err := o.held(v)
			if err != nil {
				return err
			}
			h.Hidden = true
			retractions = append(retractions, &change{version: v, row: &h.Row})
		}
		if err := o.apply(ctx, retractions); err != nil {
			return err
		}
	}
	return o.inherit(ctx)
}

// apply writes the changes that outrank what the table has. Deletes come first, since they may make room for a key that collates alike.
func (o *outlet) apply(ctx context.Context, changes []*change) error {
	sessions := o.spec.Stage.Window.Kind == keyspace.Session
	versions, err := o.lock(ctx, changes, sessions)
	if err != nil {
		return err
	}
	slots := decide(versions, changes, sessions)
	if displaced := lists.Filter(changes, func(c *change) bool { return c.rival != "" }); displaced != nil {
		markSuperseded(changes)
		for _, c := range displaced {
			if err := o.displace(ctx, c); err != nil {
				return err
			}
		}
	}
	for part := range slices.Chunk(lists.Filter(slots, func(s *slot) bool { return s.after == nil }), statementRows) {
		if err := o.vacate(ctx, part...); err != nil {
			return err
		}
	}
	return o.upsert(ctx, lists.Filter(slots, func(s *slot) bool { return s.after != nil }))
}

// lock locks the places of changes, and returns the versions that they may replace. It forgets the displaced rows that they replace.
func (o *outlet) lock(ctx context.Context, changes []*change, sessions bool) (versions []version, err error) {
	places := placesOf(changes)
	read := o.selectPlaces
	if sessions {
		read = o.selectSessions
	}
	statements := slices.Insert(read(&versions, places), 0, o.lockVersions(places))
	var anyDisplaced bool
	if o.defers {
		statements = append(statements, o.anyEntry(&anyDisplaced, o.isDisplaced()))
	}
	if err := o.tx.run(ctx, statements...); err != nil || !anyDisplaced {
		return versions, err
	}
	return versions, o.forget(ctx, changes)
}

// vacate deletes the versions of places, and their rows if the sink has written those. It bisects them to defer the deletes that violate
// a foreign key.
func (o *outlet) vacate(ctx context.Context, slots ...*slot) error {
	var deletes []statement
	var last []cell
	for _, s := range slots {
		deletes = append(deletes, o.deleteVersion(s.place))
		key, misfit := cellsOf(o.key, &rows.Row{Start: s.start, End: s.end, KeyValues: s.by.row.KeyValues})
		if s.before != nil && misfit == nil {
			deletes, last = append(deletes, o.deleteRow(key)), key
		}
	}
	refusal := o.tx.run(ctx, append(deletes, o.findHeirs(slots)...)...)
	if !violatesForeignKey(refusal) {
		return refusal
	}
	o.step()
	if len(slots) == 1 {
		if err := o.postpone(ctx, slots[0], last, refusal); err != nil {
			return err
		}
		return o.tx.run(ctx, o.findHeirs(slots)...)
	}
	if err := o.vacate(ctx, slots[:len(slots)/2]...); err != nil {
		return err
	}
	return o.vacate(ctx, slots[len(slots)/2:]...)
}

func (o *outlet) step() {
	if o.spec.Steps != nil {
		o.spec.Steps.Step()
	}
}

// upsert writes rows. If the table refuses them, it bisects them to find the offending ones.
func (o *outlet) upsert(ctx context.Context, slots []*slot) error {
	if len(slots) == 0 {
		return nil
	}
	o.step()
	refusal, err := o.attempt(ctx, lists.Map(slots, func(s *slot) *change { return s.by })...)
	switch {
	case refusal == nil || err != nil:
		return err
	case len(slots) > 1:
		if err := o.upsert(ctx, slots[:len(slots)/2]); err != nil {
			return err
		}
		return o.upsert(ctx, slots[len(slots)/2:])
	case isTaken(refusal):
		return o.contest(ctx, slots[0])
	}
	return o.refuse(ctx, slots[0], refusal)
}

// refuse defers or rejects a row that the table has refused.
func (o *outlet) refuse(ctx context.Context, s *slot, refusal error) error {
	if violatesForeignKey(refusal) {
		return o.postpone(ctx, s, s.by.keyCells, refusal)
	}
	s.by.misfit, s.after = refusal, nil
	return o.vacate(ctx, s)
}

var errOtherKey = errors.New("after an upsert the table has no row with its key: look for a trigger that changes keys")

// isTaken reports whether a refusal may be for another key that has the row.
func isTaken(refusal error) bool {
	return errors.Is(refusal, errOtherKey) || hasNumber(refusal, duplicateKey)
}

// attempt writes rows with their versions, all or none. After a refusal the transaction continues.
//
// It reads the keys back, since a collation may take two for the same. Those may be in different shards, so only the database can tell.
func (o *outlet) attempt(ctx context.Context, changes ...*change) (refusal, err error) {
	var writes []statement
	if !o.serial {
		writes = append(writes, o.upsertRows(changes))
	} else if writes, err = o.updateOrInsert(ctx, o.tx, changes); err != nil {
		return nil, err
	}
	writes = append(writes, o.upsertVersions(lists.Map(changes, func(c *change) version { return c.version })))
	found := map[string]bool{}
	err = o.tx.run(ctx, slices.Concat([]statement{command("SAVEPOINT attempt")}, writes, o.findKeys(found, changes))...)
	switch {
	case isRowError(err), violatesForeignKey(err), o.serial && isTaken(err):
		refusal = err
	case err != nil || lists.All(changes, func(c *change) bool { return found[o.hasKey(c.keyCells)] }):
		return nil, err
	default:
		refusal = errOtherKey
	}
	return refusal, o.tx.run(ctx, command("ROLLBACK TO attempt"))
}

// contest displaces a change whose row another key has, or takes the row from that key.
func (o *outlet) contest(ctx context.Context, s *slot) error {
	c := s.by
	rivals, err := o.rivals(ctx, o.tx, []*change{c})
	if err != nil {
		return err
	}
	rival, found := rivals[c]
	if rival.keepsOut(c) {
		c.collide(rival.key)
		if err := o.tx.run(ctx, o.deleteVersion(c.place)); err != nil {
			return err
		}
		return o.displace(ctx, c)
	}
	if found {
		if err := o.tx.run(ctx, o.respell(c.keyCells), o.deleteVersion(rival.place)); violatesForeignKey(err) {
			return o.refuse(ctx, s, err)
		} else if err != nil {
			return err
		}
		s.before = &rival // so that a refusal deletes the row
	}
	switch refusal, err := o.attempt(ctx, c); {
	case refusal == nil || err != nil:
		return err
	case isTaken(refusal):
		return fmt.Errorf("table %s, the row %.200s: %w", o.table, c.key, refusal)
	default:
		return o.refuse(ctx, s, refusal)
	}
}

// rivals returns the version of the row that each change would replace, if there is a row. That of somebody else's row has only a place.
func (t *table) rivals(ctx context.Context, c *conn, changes []*change) (map[*change]version, error) {
	places := map[*change]place{}
	lookups := lists.Map(changes, func(c *change) statement {
		return t.selectRows(nil, t.hasKey(c.keyCells), func(key, _ []cell) { places[c] = t.placeOf(c.start, c.end, key) })
	})
	if err := c.run(ctx, lookups...); err != nil || len(places) == 0 {
		return nil, err
	}
	versions, err := t.versionsAt(ctx, c, slices.Collect(maps.Values(places)))
	rivals := map[*change]version{}
	for c, p := range places {
		rivals[c] = cmp.Or(versions[p], version{place: p})
	}
	return rivals, err
}
