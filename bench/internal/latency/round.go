package latency

import (
	"cmp"
	"time"
)

const (
	// lightRate is the greatest rate at which jobs run side by side. At a higher one they would compete for the cores.
	lightRate = 100

	// A round with few timed events lasts longer by default.
	shortRound = 5 * time.Second
	longRound  = 15 * time.Second
)

// Round is a set of jobs that an engine runs at the same time, each at the same rate.
type Round struct {
	Jobs     []Job
	Rate     int
	Duration time.Duration
}

// Rounds distributes jobs over rounds. A replicated job always runs alone, since it needs other nodes and its CPU time is compared.
// If duration is 0, each round gets its default.
func Rounds(jobs []Job, rate int, duration time.Duration) []Round {
	var rounds []Round
	var together []Job
	for _, job := range jobs {
		switch {
		case rate > lightRate && !job.Quiet:
			rounds = append(rounds, Round{[]Job{job}, rate, cmp.Or(duration, shortRound)})
		case job.Replicated:
			rounds = append(rounds, Round{[]Job{job}, rate, cmp.Or(duration, longRound)})
		default:
			together = append(together, job)
		}
	}
	if len(together) > 0 {
		rounds = append(rounds, Round{together, rate, cmp.Or(duration, longRound)})
	}
	return rounds
}
