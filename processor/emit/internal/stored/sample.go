package stored

import (
	"context"
	"errors"

	"github.com/watershed-db/watershed/log"
)

// tailOffsets is how far Recent first looks back, and the factor by which that grows.
const tailOffsets = 16

// errEnough ends a read early.
var errEnough = errors.New("internal signal: the read stops because enough records were sampled")

// Recent returns a record that matches from the end of any partition, or nil. It looks back until it has seen a record with a value.
// It waits for no open transaction.
func (t *Topic) Recent(ctx context.Context, matches func(*log.Record) bool) (found *log.Record, _ error) {
	err := t.eachPartition(ctx, func(p partition) error {
		sawValue := false
		for to, length := p.Committed, int64(tailOffsets); to > p.start && !sawValue; length *= tailOffsets {
			from := max(to-length, p.start)
			err := t.read(ctx, p.Partition, from, to, func(r *log.Record) error {
				sawValue = sawValue || r.Value != nil
				if matches(r) {
					found = r
				}
				return nil
			})
			if err != nil {
				return err
			}
			if found != nil {
				return errEnough
			}
			to = from
		}
		return nil
	})
	return found, unlessEnough(err)
}

// FirstRecords calls see with at most so many records from the start of each partition. It waits for no open transaction.
func (t *Topic) FirstRecords(ctx context.Context, most int, see func(partition int32, r *log.Record) error) error {
	return t.eachPartition(ctx, func(p partition) error {
		seen := 0
		return unlessEnough(t.read(ctx, p.Partition, p.start, p.Committed, func(r *log.Record) error {
			if seen++; seen > most {
				return errEnough
			}
			return see(p.Index, r)
		}))
	})
}

func unlessEnough(err error) error {
	if errors.Is(err, errEnough) {
		return nil
	}
	return err
}
