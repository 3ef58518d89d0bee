package rows

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
)

// SplitAtSeams calls read for consecutive parts of a span. The windows that follow a seam are a part of their own, which comes with that
// seam; the other parts come with nil. Each part needs a new reader. seams are in order.
func SplitAtSeams(stage *plan.Stage, seams []plan.Seam, span Span, read func(*plan.Seam, Span) error) error {
	upTo := func(end int64, seam *plan.Seam) error {
		part := span
		part.To = min(span.To, end)
		if part.From >= part.To {
			return nil
		}
		span.From = part.To
		return read(seam, part)
	}
	for i, seam := range seams {
		if err := upTo(seam.At, nil); err != nil {
			return err
		}
		if err := upTo(seam.Until(stage.Selection()), &seams[i]); err != nil {
			return err
		}
	}
	return upTo(crdt.MaxTime, nil)
}
