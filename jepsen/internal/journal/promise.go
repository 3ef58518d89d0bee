package journal

import (
	"maps"
	"slices"
	"time"
)

// Health says which parts of a deployment are well from a time on, whatever faults overlap.
type Health struct {
	From time.Duration `json:"from"`
	// Struck says that a fault begins then. Gray says that a part is sick and not dead, which takes longer to notice.
	Struck bool `json:"struck,omitempty"`
	Gray   bool `json:"gray,omitempty"`
	// Whole says that each region has a majority of its nodes, and that all servers and the clients are well.
	Whole bool `json:"whole,omitempty"`
	// Reachable says that clients reach a region which is well, or which lacks only its broker and belongs to a majority of the regions.
	Reachable bool `json:"reachable,omitempty"`
	// Regions have a majority of their nodes, and their broker.
	Regions []string `json:"regions,omitempty"`
	// Targets are the servers that a region which can own the shards can write to. "" is among them if there is such a region.
	Targets []string `json:"targets,omitempty"`
}

// Terms say when a series is promised service, and how soon. The zero value asks for a whole deployment.
type Terms struct {
	// Region, if set, is all that the series needs.
	Region string `json:"region,omitempty"`
	// Owner says that it needs an owner of the shards, which can write to the server Target if that is set.
	Owner  bool   `json:"owner,omitempty"`
	Target string `json:"target,omitempty"`
	// AnyRegion says that it needs only a region that is Health.Reachable.
	AnyRegion bool `json:"any_region,omitempty"`
	// Within is how long it may be without success after a part has died. 0 means UsualWithin.
	Within time.Duration `json:"within,omitempty"`
	// Firm says that Within also holds if the part is only sick.
	Firm bool `json:"firm,omitempty"`
}

const (
	// UsualWithin covers an election, and the pauses of a workload that polls.
	UsualWithin = 5 * time.Second
	// GrayAllowance is how much more a sick part may cost than a dead one.
	GrayAllowance = 5 * time.Second
)

func (t Terms) metBy(h Health) bool {
	switch {
	case t.Region != "":
		return slices.Contains(h.Regions, t.Region)
	case t.AnyRegion:
		return h.Reachable
	case t.Owner:
		return slices.Contains(h.Targets, t.Target)
	}
	return h.Whole
}

// Promises are the terms of the series, and the deployment's health over time.
type Promises struct {
	Terms  map[string]Terms `json:"terms,omitempty"`
	Health []Health         `json:"health,omitempty"` // in the order of time
}

// Promise sets the terms of a series.
func (j *Journal) Promise(series string, t Terms) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.promises.Terms[series] = t
}

// SetHealth records the deployment's health from now on.
func (j *Journal) SetHealth(h Health) {
	j.mu.Lock()
	defer j.mu.Unlock()
	h.From = j.Now()
	j.promises.Health = append(j.promises.Health, h)
}

// Promises returns what is known of them so far.
func (j *Journal) Promises() Promises {
	j.mu.Lock()
	defer j.mu.Unlock()
	return Promises{maps.Clone(j.promises.Terms), slices.Clip(j.promises.Health)}
}

// IsPromised reports whether service on some terms is promised now.
func (j *Journal) IsPromised(t Terms) bool {
	j.mu.Lock()
	defer j.mu.Unlock()
	health := j.promises.Health
	return len(health) == 0 || t.metBy(health[len(health)-1])
}

// Stall is a part of a gap in which service was promised, and no further fault began.
type Stall struct {
	Gap
	Allowed time.Duration // how long it may last
}

// Excess is positive if the stall breaks the promise.
func (s Stall) Excess() time.Duration { return s.Length() - s.Allowed }

// Stalls returns the parts of a gap in which service was promised.
func (p Promises) Stalls(g Gap) (stalls []Stall) {
	terms := p.Terms[g.Series]
	within := terms.Within
	if within == 0 {
		within = UsualWithin
	}
	open, recovering := false, false
	for i, h := range p.Health {
		end := g.To
		if i+1 < len(p.Health) {
			end = min(end, p.Health[i+1].From)
		}
		if !terms.metBy(h) {
			open, recovering = false, true
			continue
		}
		if end > max(g.From, h.From) {
			if !open || h.Struck {
				stalls = append(stalls, Stall{Gap{g.Series, max(g.From, h.From), end}, within})
			}
			last := &stalls[len(stalls)-1]
			last.To, open = end, true
			if h.Gray && !terms.Firm || recovering && g.From < h.From {
				last.Allowed = within + GrayAllowance
			}
		}
		recovering = recovering && g.From < h.From
	}
	return stalls
}

// Unexcused returns the longest part of a gap in which service was promised.
func (p Promises) Unexcused(g Gap) (longest Gap) {
	for _, s := range p.Stalls(g) {
		if s.Length() > longest.Length() {
			longest = s.Gap
		}
	}
	return longest
}
