package rows

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
)

// ReadJoin calls read for consecutive parts of a span, each with a reader for its windows. Those that follow a seam have one of their
// own. seams are in order.
func ReadJoin(stage *plan.Stage, seams []plan.Seam, store Store, span Span, read func(*JoinReader, Span) error) error {
	upTo := func(end int64, seam *plan.Seam) error {
		part := span
		part.To = min(span.To, end)
		if part.From >= part.To {
			return nil
		}
		span.From = part.To
		r := NewJoinReader(stage, store)
		if seam != nil {
			r.follow(seam)
		}
		return read(r, part)
	}
	for i, seam := range seams {
		if err := upTo(seam.At, nil); err != nil {
			return err
		}
		if err := upTo(seam.Until(stage.Body.(*plan.Select)), &seams[i]); err != nil {
			return err
		}
	}
	return upTo(crdt.MaxTime, nil)
}

// follow makes a new reader one for the windows after a seam. Records that are alone look for partners in both intervals.
func (r *JoinReader) follow(seam *plan.Seam) {
	r.seam = seam
	r.back = seam.Back(r.body)
	r.lanes = make([]lane, len(r.lanes)+int(r.back/r.body.Window.Every))
	r.leading = nil
	for i := range r.lanes {
		r.leading = append(r.leading, i)
	}
	both := seam.Union(r.body.Join)
	for i := range r.passes {
		switch p := &r.passes[i]; {
		case p.Singles && p.input == 0:
			p.low, p.high = both.Low, both.High
		case p.Singles:
			p.low, p.high = -both.High, -both.Low
		}
	}
}

// firstOwn returns the time of the earliest record that a pass takes in the present window. The first window after a seam also takes
// the open records whose last chance has passed, and none takes those that are settled.
func (r *JoinReader) firstOwn(p *pass) int64 {
	from := max(r.start, -far) - p.ago
	if r.seam == nil || !p.Singles {
		return from
	}
	open := r.seam.Open(p.input)
	if r.start == r.seam.At && open != crdt.MinTime {
		return open
	}
	return max(from, open)
}

// parted reports whether a seam keeps a record of a pass from a partner.
func (r *JoinReader) parted(p *pass, own, partner *kept) bool {
	switch {
	case r.seam == nil:
		return false
	case p.input == 0:
		return !r.seam.Pairs(r.body.Join, own.time, partner.time)
	}
	return !r.seam.Pairs(r.body.Join, partner.time, own.time)
}
