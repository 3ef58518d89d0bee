package feeding

import (
	"errors"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// errPast ends a pass whose remaining rows feed none of its slots.
var errPast = errors.New("scan stopped early: the remaining rows are not needed to update the downstream stage (not a failure)")

// replace makes the stale slots anew from all rows that feed them, and returns the last changes, which it has not sent.
//
// A slot is sent only when it is whole, so no reader sees a part of it. Slots that don't fit in memory until then wait for another pass.
func (r *round) replace() ([]change, error) {
	if r.parts.held != nil {
		made, err := r.recall()
		if err != nil || !r.anyStale() {
			return made, err
		}
		if err := r.send(made); err != nil {
			return nil, err
		}
	}
	for {
		p := pass{round: r, made: make([]change, len(r.targets))}
		for _, id := range r.group {
			p.made[id].replace, r.stale[id] = r.stale[id], nil
		}
		if err := p.run(); err != nil {
			return nil, err
		}
		if !r.anyStale() {
			return p.made, nil
		}
		if err := r.send(p.made); err != nil {
			return nil, err
		}
	}
}

func (r *round) anyStale() bool {
	return slices.ContainsFunc(r.stale, func(spans []span) bool { return len(spans) > 0 })
}

// pass is one walk over the rows that feed some stale slots.
type pass struct {
	*round
	made []change // by shard: the spans that are left of this pass, and their slots so far
}

func (p *pass) run() error {
	p.relay.Wants = func(id keyspace.ShardID, slot crdt.Slot) bool { return covers(p.made[id].replace, slot) }
	first, end := int64(crdt.MaxTime), int64(crdt.MinTime)
	for _, c := range p.made {
		if len(c.replace) > 0 {
			first = min(first, c.replace[0].from.Time)
		}
	}
	err := p.snap.Rows(p.g.StageView, outbox.SpanOf(p.link.before(first), p.feed.Cursor.To), func(row *rows.Row) error {
		full := p.relay.Size() >= p.limits.flush
		if row.End != end || full {
			end = row.End
			if err := p.reach(p.link.frontier(row), full); err != nil {
				return err
			}
		}
		return p.add(row)
	})
	if err != nil && !errors.Is(err, errPast) {
		return err
	}
	return p.gather()
}

// reach notes that the slots before a place are whole. If the relay is full, it sends them and makes room.
func (p *pass) reach(place crdt.Slot, full bool) error {
	if !slices.ContainsFunc(p.made, func(c change) bool { return c.reaches(place) }) {
		return errPast
	}
	if !full {
		return nil
	}
	if err := p.gather(); err != nil {
		return err
	}
	whole := make([]change, len(p.made))
	for _, id := range p.group {
		whole[id], p.made[id] = p.made[id].cut(place)
	}
	p.shrink()
	return p.send(whole)
}

// gather moves the relay's slots to those that are made.
func (p *pass) gather() (err error) {
	for _, id := range p.group {
		p.made[id].deltas, err = merge(p.made[id].deltas, p.relay.Drain(id))
		if err != nil {
			return err
		}
	}
	return nil
}

// shrink leaves the upper half of a shard's slots to the next pass, until the rest fits in memory.
func (p *pass) shrink() {
	for {
		total, largest, most := 0, 0, 0
		for id, c := range p.made {
			size := sizeOf(c.deltas)
			if total += size; size > most {
				largest, most = id, size
			}
		}
		if p.mayHold(total) {
			return
		}
		middle, ok := middleOf(p.made[largest].deltas)
		if !ok {
			middle, ok = middleOfRow(p.made[largest].deltas)
		}
		if !ok {
			return
		}
		var later change
		p.made[largest], later = p.made[largest].cut(middle)
		p.stale[largest] = union(slices.Concat(later.replace, p.stale[largest]))
	}
}
