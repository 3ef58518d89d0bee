// Package autoscale decides on how many shards a job starts, and when it widens. It is pure. DESIGN.md gives the reasons.
package autoscale

import (
	"fmt"
	"time"
)

// State is the kind of a Decision, as the API and the metrics name it.
type State string

// The states.
const (
	Steady       State = "steady"
	Pending      State = "pending"
	Widening     State = "widening"
	Skewed       State = "skewed"
	SlowSink     State = "slow_sink"
	NoSpareCores State = "no_spare_cores"
	Changing     State = "changing"
	Unknown      State = "unknown"
	Failed       State = "failed"
)

// retryAfter is the pause after a failed attempt, in multiples of Policy.After.
const retryAfter = 10

// Policy has the limits of one job on one shard.
type Policy struct {
	Busy  float64 // cores
	Bytes uint64
	After time.Duration // how long one must be exceeded
}

// Job is what is known of a job that can widen.
type Job struct {
	Parallelism int
	Regions     []Region  // that run it
	Obstacle    string    // why it can't be rescaled now, or ""
	FailedAt    time.Time // when the last attempt has failed, if it has
}

// Decision says whether a job widens.
type Decision struct {
	State  State
	Reason string
	// If more shards would help, Region is where, and Since is when that was first seen.
	Region string
	Since  time.Time
}

// Decide returns the decision that follows the last one about the same generation, or the zero one.
func (p Policy) Decide(last Decision, j Job, now time.Time) Decision {
	d := p.assess(j)
	if d.State != Pending {
		return d
	}
	d.Since = last.Since
	if d.Since.IsZero() {
		d.Since = now
	}
	switch retry := j.FailedAt.Add(retryAfter * p.After); {
	case now.Before(retry):
		d.State = Failed
		d.Reason += fmt.Sprintf(", but the last attempt to widen has failed. The next is in %v", retry.Sub(now).Round(time.Second))
	case now.Sub(d.Since) < p.After:
		d.Reason += fmt.Sprintf(". It widens if that lasts for %v", p.After)
	default:
		d.State = Widening
	}
	return d
}

// assess judges the present alone. The state is Pending if more shards would help.
func (p Policy) assess(j Job) Decision {
	for _, r := range j.Regions {
		if len(r.Shards) < j.Parallelism {
			return Decision{State: Unknown, Reason: fmt.Sprintf("only %d of its %d shards in %s report their load", len(r.Shards), j.Parallelism, r.Name)}
		}
	}
	d := p.need(j.Regions)
	if d.State != Pending {
		return d
	}
	if j.Obstacle != "" {
		return Decision{State: Changing, Reason: d.Reason + ", but " + j.Obstacle}
	}
	for _, r := range j.Regions {
		if why := r.lackOfCores(); why != "" {
			return Decision{State: NoSpareCores, Reason: d.Reason + ", but " + why + ": add nodes or cores there"}
		}
	}
	return d
}

// need looks for a region in which more shards would help. Otherwise it says why they would not.
func (p Policy) need(regions []Region) Decision {
	found := Decision{State: Steady, Reason: fmt.Sprintf("each shard is less than %s busy, and holds less than %s", percent(p.Busy), size(float64(p.Bytes)))}
	for _, r := range regions {
		for _, d := range []Decision{p.byWork(r), p.bySize(r)} {
			if d.State == Pending {
				return d
			}
			if d.State != Steady && found.State == Steady {
				found = d
			}
		}
	}
	return found
}

func (p Policy) byWork(r Region) Decision {
	s, sink := r.spread(saturation), r.slowSink()
	seen := fmt.Sprintf("shard %d in %s is %s busy", s.shard, r.Name, percent(s.most))
	switch {
	case s.most < p.Busy:
		return Decision{State: Steady}
	case s.isSkewed(p.Busy):
		return Decision{State: Skewed, Reason: fmt.Sprintf("%s, but the median is %s: more shards don't help a hot key", seen, percent(s.median))}
	case sink != "":
		return Decision{State: SlowSink, Reason: fmt.Sprintf("%s, but the job mostly waits for its sink %s", seen, sink)}
	}
	return Decision{State: Pending, Reason: seen, Region: r.Name}
}

func (p Policy) bySize(r Region) Decision {
	s := r.spread(stateBytes)
	seen := fmt.Sprintf("shard %d in %s holds %s", s.shard, r.Name, size(s.most))
	switch {
	case s.most < float64(p.Bytes):
		return Decision{State: Steady}
	case s.isSkewed(float64(p.Bytes)):
		return Decision{State: Skewed, Reason: fmt.Sprintf("%s, but the median is %s: more shards don't divide a large key", seen, size(s.median))}
	}
	return Decision{State: Pending, Reason: seen, Region: r.Name}
}

func percent(share float64) string { return fmt.Sprintf("%.0f%%", 100*share) }

func size(bytes float64) string {
	if bytes < 1<<30 {
		return fmt.Sprintf("%.1f MiB", bytes/(1<<20))
	}
	return fmt.Sprintf("%.1f GiB", bytes/(1<<30))
}
