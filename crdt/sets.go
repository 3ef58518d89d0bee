package crdt

import (
	"fmt"
	"slices"
)

// Sets has the sets of some cells, apart from their other columns. Counting them together with a further cell costs only that cell's size.
// It is immutable, and its zero value is empty. It is for Watershed's own packages.
type Sets struct {
	columns []blockedSet
}

// With returns the union with the sets of an encoded cell, and a copy of the cell without them. The union shares the unchanged blocks.
func (s Sets) With(cell []byte) (union Sets, rest []byte, err error) {
	var whole splitter
	if err := whole.read(cell); err != nil {
		return Sets{}, nil, fmt.Errorf("cell: %w", err)
	}
	union.columns = slices.Clone(s.columns)
	for i, set := range whole.takeSets {
		for len(union.columns) <= i {
			union.columns = append(union.columns, blockedSet{})
		}
		column := &union.columns[i]
		column.blocks = slices.Clone(column.blocks)
		column.add(set)
	}
	return union, whole.appendCell(nil, whole.payloads), nil
}

// TotalWith returns what the sets and an encoded cell add up to.
func (s Sets) TotalWith(cell []byte) (*Total, error) {
	var whole splitter
	if err := whole.read(cell); err != nil {
		return nil, fmt.Errorf("cell: %w", err)
	}
	columns, counts := make([]blockedSet, len(whole.columns)), make([]int64, len(whole.columns))
	for i := range copy(columns, s.columns) {
		counts[i] = columns[i].members
	}
	for i, set := range whole.takeSets {
		counts[i] = columns[i].countWith(set)
	}
	return &Total{Cell: whole.appendCell(nil, whole.payloads), Counts: counts}, nil
}

// Size returns about how many bytes of memory the sets take. It is 0 if they are empty.
func (s Sets) Size() (n int) {
	for i := range s.columns {
		n += s.columns[i].size()
	}
	return n
}

// takeSets yields the cell's encoded sets by column, and removes them from its payloads.
func (s *splitter) takeSets(yield func(column int, set []byte) bool) {
	for i, set := range s.payloads {
		if set == nil || s.columns[i].op != OpDistinct {
			continue
		}
		s.payloads[i] = nil
		if !yield(i, set) {
			return
		}
	}
}
