package operator

import "github.com/watershed-db/watershed/processor/internal/evaluator"

// repeats reports whether a restarted connector has written a record before, and otherwise moves the point to its position.
// A record that is later than all others is new, whatever its position: the database may be another one.
func (o *Operator) repeats(l *evaluator.Result) bool {
	p := &o.point
	if l.Position.Peak == 0 {
		return false
	}
	if p.Peak != 0 && !l.Position.Follows(p.Peak, p.Position) && l.Decision.Time <= p.Newest(o.input.Bound) {
		return true
	}
	p.Peak = l.Position.Peak
	if o.input.KeepsPositions {
		p.Position = l.Position.Own
	}
	return false
}
