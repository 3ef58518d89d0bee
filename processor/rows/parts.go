package rows

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
)

// CountsInParts reports whether the rows have a distinct that is counted one part at a time, if the store keeps it so. That needs
// windows of one slot each, which no command reads whole.
func (m *Maker) CountsInParts() bool {
	single := m.Window.Kind == keyspace.Tumbling || m.Window.Kind == keyspace.Global
	return single && m.Slots == plan.Keys{} && (!m.Trigger.Set() || m.AlwaysFires()) &&
		slices.ContainsFunc(m.Aggregates, func(a plan.Aggregate) bool { return a.Op == crdt.OpDistinct })
}

// CountsInParts reports whether any stage over topics does.
func CountsInParts(p *plan.Plan) bool {
	return slices.ContainsFunc(p.Stages, func(s *plan.Stage) bool { return !s.IsFed() && NewMaker(s).CountsInParts() })
}

// Parted is a Stream whose large sets may be read in parts. keyspace.Iter is one.
type Parted interface {
	// CellInParts returns what adds up to Cell, without putting it together. The parts are nil for most cells, and outlast Next.
	CellInParts() ([]byte, crdt.Parts)
}

// CellInParts is Parted's method for any Stream.
func CellInParts(s Stream) ([]byte, crdt.Parts) {
	if p, ok := s.(Parted); ok {
		return p.CellInParts()
	}
	return s.Cell(), nil
}

// CellInParts implements Parted.
func (m *merged) CellInParts() ([]byte, crdt.Parts) { return CellInParts(m.streams[m.last]) }

// partedSingle is the builder and the Stream of windows of one slot each, whose sets it leaves in parts.
type partedSingle struct {
	*single
	Stream
	from  Parted
	parts crdt.Parts // of the last Cell
}

// Cell implements Stream.
func (b *partedSingle) Cell() (cell []byte) {
	cell, b.parts = b.from.CellInParts()
	return cell
}

func (b *partedSingle) add(slot crdt.Slot, cell []byte) error {
	err := b.single.add(slot, cell)
	if b.parts != nil && b.open {
		b.more = append(b.more, b.parts)
	}
	return err
}

// countParts gives each distinct of the next row the size of its union with the parts that the row's slots have.
func (k *walk) countParts(cell *crdt.Cell, results []crdt.Value) error {
	counts, more := make([]int64, len(results)), k.more
	k.more = nil
	_, err := crdt.SumParts(cell.AppendTo(nil), more, func(_ int, sum *crdt.Cell) error {
		for i := range counts {
			if sum.Op(i) == crdt.OpDistinct {
				counts[i] += sum.Result(i).Int()
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("make rows: %w", err)
	}
	for i, n := range counts {
		if cell.Op(i) == crdt.OpDistinct {
			results[i] = crdt.Int(n)
		}
	}
	return nil
}
