package stored

import (
	"context"
	"maps"
	"math"

	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/log"
)

// KeyBytes is about the memory of a map's entry that has a key's hash and a number.
const KeyBytes = 40

// LastRecords is Records for the last record of each key: what compaction would leave. It reads a partition twice, and twice more
// whenever it has most keys in memory. A record that is written meanwhile may come too.
func (t *Topic) LastRecords(ctx context.Context, most int, see func(partition int32, r *log.Record) error) error {
	memory := budget.In(t.Memory)
	defer memory.Release()
	return t.eachPartition(ctx, func(p partition) error {
		for from := uint64(0); ; {
			last, to, err := t.lastOffsets(ctx, p, from, most, &memory)
			if err != nil {
				return err
			}
			err = t.readAll(ctx, p, func(r *log.Record) error {
				if offset, ok := last[Sum(r.Key)]; ok && r.Offset >= offset {
					return see(p.Index, r)
				}
				return nil
			})
			if err != nil || to == math.MaxUint64 {
				return err
			}
			from = to + 1
		}
	})
}

// lastOffsets returns the last offset of each key whose hash is in [from, to]. It lowers to until there are at most so many.
func (t *Topic) lastOffsets(ctx context.Context, p partition, from uint64, most int, memory *budget.Reservation) (last map[uint64]int64, to uint64, err error) {
	last = map[uint64]int64{}
	to = math.MaxUint64
	err = t.readAll(ctx, p, func(r *log.Record) error {
		if hash := Sum(r.Key); hash >= from && hash <= to {
			last[hash] = r.Offset
			memory.Hold(len(last) * KeyBytes)
		}
		for len(last) > most {
			to = from + (to-from)/2
			maps.DeleteFunc(last, func(hash uint64, _ int64) bool { return hash > to })
		}
		return nil
	})
	return last, to, err
}
