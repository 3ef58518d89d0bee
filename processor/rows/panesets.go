package rows

import (
	"cmp"
	"slices"
)

// paneSet counts the distinct values of one key in overlapping windows. A union of the slices' sets would cost a window's size for each row.
// So it keeps the windows that have each value, and how the count changes from one window to the next.
type paneSet struct {
	members map[string][]endRange // which don't overlap
	steps   countSteps
	bytes   int // of members
	pruned  int // their bytes when expire last went through them
}

// memberBytes and rangeBytes are about what a member takes besides its value, and each of its ranges.
const memberBytes, rangeBytes = 80, 16

// add notes that some windows have a value.
func (s *paneSet) add(value []byte, ends endRange) {
	held, known := s.members[string(value)]
	if !known {
		s.bytes += memberBytes + len(value)
	}
	ranges := held[:0]
	for _, r := range held {
		if r.upTo < ends.after || ends.upTo < r.after {
			ranges = append(ranges, r)
			continue
		}
		s.steps.add(r, -1)
		ends = ends.hull(r)
	}
	s.steps.add(ends, 1)
	ranges = append(ranges, ends)
	if len(ranges) == len(held) {
		return
	}
	if s.members == nil {
		s.members = map[string][]endRange{}
	}
	s.members[string(value)] = ranges
	s.bytes += rangeBytes * (len(ranges) - len(held))
}

// expire forgets the windows up to an end. It goes through the members only when they have grown by half, which bounds the cost of each.
func (s *paneSet) expire(end int64) {
	for len(s.steps) > 1 && s.steps[1].after <= end {
		s.steps[1].by += s.steps[0].by
		s.steps = s.steps[1:]
	}
	if s.bytes <= s.pruned+s.pruned/2 {
		return
	}
	for value, held := range s.members {
		ranges := slices.DeleteFunc(held, func(r endRange) bool { return r.upTo <= end })
		s.bytes -= rangeBytes * (len(held) - len(ranges))
		if len(ranges) == 0 {
			s.bytes -= memberBytes + len(value)
			delete(s.members, value)
		} else if len(ranges) < len(held) {
			s.members[value] = ranges
		}
	}
	s.pruned = s.bytes
}

func (s *paneSet) size() int { return s.bytes + s.steps.size() }

// countSteps is a count for each window end, as the changes from one to the next, in order.
type countSteps []countStep

type countStep struct{ after, by int64 }

func (c *countSteps) add(ends endRange, n int64) {
	for _, step := range [...]countStep{{ends.after, n}, {ends.upTo, -n}} {
		i, found := slices.BinarySearchFunc(*c, step.after, func(s countStep, after int64) int { return cmp.Compare(s.after, after) })
		if found {
			(*c)[i].by += step.by
		} else {
			*c = slices.Insert(*c, i, step)
		}
	}
}

func (c countSteps) at(end int64) (n int64) {
	for i := 0; i < len(c) && c[i].after < end; i++ {
		n += c[i].by
	}
	return n
}

func (c countSteps) size() int { return 16 * cap(c) }
