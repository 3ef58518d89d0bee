package schedule

import (
	"slices"
	"time"
)

// lead is the load after the last step, in a schedule that was shrunk.
const lead = 3 * time.Second

// Shrink returns the least of a failing schedule that fails too. It drops steps, then workloads, then what makes the deployment
// large, and last it halves the faults' lengths. Once fails returns false for everything, Shrink ends with what it has.
func Shrink(s Schedule, fails func(Schedule) bool) Schedule {
	try := func(change func(*Schedule)) bool {
		c := s
		c.Steps = slices.Clone(s.Steps)
		change(&c)
		if c = c.trimmed(); c.String() == s.String() || !fails(c) {
			return false
		}
		s = c
		return true
	}
	reduce(s.Steps, 0, func(steps []Step) bool { return try(func(c *Schedule) { c.Steps = steps }) })
	reduce(s.Workloads, 1, func(names []string) bool { return try(func(c *Schedule) { c.Workloads = names }) })
	try(func(c *Schedule) { c.Size, c.Latency, c.Flush, c.Servers = Usual, 0, 0, nil })
	for i := range s.Steps {
		for s.Steps[i].For >= 2*time.Second && try(func(c *Schedule) { c.Steps[i].For /= 2 }) {
		}
	}
	return s
}

// reduce drops ever smaller parts of a list while it still fails, as delta debugging does. It leaves at least least elements.
func reduce[E any](list []E, least int, fails func([]E) bool) {
	for part := (len(list) + 1) / 2; part > 0; part /= 2 {
		for at := 0; at < len(list); {
			rest := slices.Concat(list[:at], list[min(at+part, len(list)):])
			if len(rest) >= least && fails(rest) {
				list = rest
			} else {
				at += part
			}
		}
	}
}

// trimmed ends the load soon after the last step. Steps keep their times, since the state that a fault meets depends on them.
func (s Schedule) trimmed() Schedule {
	s.Length = min(s.Length, s.Mended()+lead)
	return s
}

// Mended returns when the last step is over, if none has to wait.
func (s Schedule) Mended() (end time.Duration) {
	for _, step := range s.Steps {
		end = max(end, step.At+step.For)
	}
	return end
}
