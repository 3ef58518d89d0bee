package groups

import (
	"math"
	"slices"
	"time"
)

// offsets has one offset for each partition of a topic. A partition that was added later counts as 0.
type offsets []int64

func (o offsets) at(partition int) int64 {
	if partition >= len(o) {
		return 0
	}
	return o[partition]
}

// until returns by how much o falls short of a goal, over all partitions.
func (o offsets) until(goal offsets) (sum int64) {
	for p, at := range goal {
		sum += max(at-o.at(p), 0)
	}
	return sum
}

func (o offsets) reaches(goal offsets) bool { return o.until(goal) == 0 }

func (o offsets) sum() int64 { return offsets{}.until(o) }

// atLeast returns the greater offset for each partition of o.
func (o offsets) atLeast(floor offsets) offsets {
	out := slices.Clone(o)
	for p := range out {
		out[p] = max(out[p], floor.at(p))
	}
	return out
}

// checkpoint says that each row below Local in this region's topic is below Origin in the origin's, in that version or a newer one.
type checkpoint struct {
	Local  offsets   `json:"local"`
	Origin offsets   `json:"origin"`
	Taken  time.Time `json:"taken"`
}

// maxCheckpoints bounds those of a topic. Over a week, neighbours are then about 3% of their age apart.
const maxCheckpoints = 512

// history is a topic's checkpoints, the oldest first. Its methods never change it in place.
type history []checkpoint

func (h history) newest() checkpoint {
	if len(h) == 0 {
		return checkpoint{}
	}
	return h[len(h)-1]
}

// passed returns the newest checkpoint that a position in the origin has reached, or the zero one.
func (h history) passed(position offsets) checkpoint {
	for _, c := range slices.Backward(h) {
		if position.reaches(c.Origin) {
			return c
		}
	}
	return checkpoint{}
}

// ahead returns the checkpoints at or beyond a position, or else the newest one.
func (h history) ahead(position offsets) history {
	if i := slices.IndexFunc(h, func(c checkpoint) bool { return c.Origin.reaches(position) }); i >= 0 {
		return h[i:]
	}
	return h[max(len(h)-1, 0):]
}

// thinned returns at most n checkpoints, including the oldest and the newest. It drops those that leave the smallest gap for their age.
func (h history) thinned(n int) history {
	h = slices.Clone(h)
	for len(h) > max(n, 2) {
		drop, least := 1, math.Inf(1)
		for i := 1; i < len(h)-1; i++ {
			gap, age := h[i+1].Taken.Sub(h[i-1].Taken), h.newest().Taken.Sub(h[i-1].Taken)
			if cost := gap.Seconds() / age.Seconds(); cost < least {
				drop, least = i, cost
			}
		}
		h = slices.Delete(h, drop, drop+1)
	}
	return h
}
