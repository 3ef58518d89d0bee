package remote

import (
	"context"
	"errors"
	"fmt"

	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sheet"
)

// Twice sends every record to two processors; the second gets smaller batches, each in reverse order. If they also run
// under different conditions, this exposes code that depends on more than its record.
type Twice struct{ First, Second *Processor }

// Call is Processor.Call. A record that the two answer differently is a sheet.Fault.
func (t Twice) Call(ctx context.Context, process *plan.Process, records *sheet.Sheet) (*sheet.Answer, error) {
	var first, second *sheet.Answer
	order := backwards(records.Rows)
	both, ctx := errgroup.WithContext(ctx)
	both.Go(func() (err error) {
		first, err = t.First.Call(ctx, process, records)
		return err
	})
	both.Go(func() error {
		var parts []*sheet.Answer
		for rest := order; len(rest) > 0; {
			n := (len(rest) + 2) / 3
			a, err := t.Second.Call(ctx, process, records.Pick(rest[:n]))
			if err != nil {
				if fault, ok := errors.AsType[*sheet.Fault](err); ok {
					fault.Record = rest[fault.Record]
				}
				return err
			}
			parts, rest = append(parts, a), rest[n:]
		}
		second = sheet.Join(parts)
		return nil
	})
	if err := both.Wait(); err != nil {
		return nil, err
	}
	var a, b crdt.Hash
	var scratch []byte
	for i := range records.Rows {
		a, scratch = first.Hash(i, scratch)
		b, scratch = second.Hash(records.Rows-1-i, scratch)
		if a != b {
			return nil, fmt.Errorf("%s: %w", process.Call(), &sheet.Fault{Record: i, What: fmt.Sprintf("the function is not deterministic: for one record it returned %s, and on a second call: %s",
				first.Show(i), second.Show(records.Rows-1-i))})
		}
	}
	return first, nil
}

func backwards(n int) []int {
	order := make([]int, n)
	for i := range order {
		order[i] = n - 1 - i
	}
	return order
}
