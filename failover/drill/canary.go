package drill

import (
	"cmp"
	"slices"
	"time"
)

// Version is a row of the canary job as a consumer of its sink gets it, or the row's retraction.
type Version struct {
	Name
	Total
	Epoch, Revision     uint64
	Complete, Retracted bool
}

// Name identifies a row: the events of one writer in one window.
type Name struct {
	Writer     int
	Start, End int64
}

// outranks is the consumers' rule.
func (v Version) outranks(old Version) bool {
	order := cmp.Or(cmp.Compare(v.Epoch, old.Epoch), cmp.Compare(v.Revision, old.Revision))
	return order > 0 || (order == 0 && v.final() && !old.final())
}

func (v Version) final() bool { return v.Complete || v.Retracted }

// consumer has the highest version of each row of the topics that it reads.
type consumer struct {
	rows    map[Name]Version
	totals  map[int]Total // by writer
	partial int           // rows that are not complete
}

func (c *consumer) count(v Version, sign int) {
	t := c.totals[v.Writer]
	c.totals[v.Writer] = Total{t.All + sign*v.All, t.Distinct + sign*v.Distinct}
	if !v.final() {
		c.partial += sign
	}
}

// eventWriter is what is known of one writer's events.
type eventWriter struct {
	region       string
	acknowledged []time.Duration
	newest       int64         // the end of the last window that a consumer has
	arrived      time.Duration // when that came; 0 before the first
}

// Canary follows the results of a drill's job from the consumers' side. It shares the History's goroutine.
type Canary struct {
	history   *History
	consumers []*consumer
	byRegion  map[string]*consumer // which of them reads a region's topic
	writers   map[int]*eventWriter
	ended     bool
	repeats   int
}

// Follow begins to follow results. If every region sends, each one's topic must have them all. Otherwise the topics count together.
func (h *History) Follow(regions []string, everyRegion bool) {
	c := &Canary{history: h, byRegion: map[string]*consumer{}, writers: map[int]*eventWriter{}}
	for i, region := range regions {
		if i == 0 || everyRegion {
			c.consumers = append(c.consumers, &consumer{rows: map[Name]Version{}, totals: map[int]Total{}})
		}
		c.byRegion[region] = c.consumers[len(c.consumers)-1]
	}
	h.Canary = c
}

// AddWriter adds a writer of events. The rows of others are ignored.
func (c *Canary) AddWriter(writer int, region string) {
	c.writers[writer] = &eventWriter{region: region}
}

// Acknowledged records that Kafka has taken a writer's next event.
func (c *Canary) Acknowledged(writer int, at time.Duration) {
	w := c.writers[writer]
	w.acknowledged = append(w.acknowledged, at)
}

// See records a version that has come from a region's topic.
func (c *Canary) See(region string, v Version, at time.Duration) {
	w, to := c.writers[v.Writer], c.byRegion[region]
	if w == nil {
		return
	}
	old, known := to.rows[v.Name]
	if known && old.Total == v.Total && old.Complete == v.Complete {
		c.repeats++
	}
	if !known || v.outranks(old) {
		if known {
			to.count(old, -1)
		}
		to.rows[v.Name] = v
		to.count(v, 1)
	}
	if v.End > w.newest && !v.Retracted && !c.ended {
		c.history.WritersOf("new rows", w.region).Add(at)
		c.stalled(w, at)
		w.newest, w.arrived = v.End, at
	}
}

// End records that the events end. Results that stand still now have done so until now.
func (c *Canary) End(at time.Duration) {
	for _, w := range c.writers {
		c.stalled(w, at)
	}
	c.ended = true
}

// usualPause is longer than a healthy job takes from one window to the next.
const usualPause = time.Second

// stalled charges the time since a writer's last new row to the steps that it overlaps. Some pause is always under way when a step
// begins, so the step before is charged with the rest only if that pause was unusual by then.
func (c *Canary) stalled(w *eventWriter, until time.Duration) {
	for i := len(c.history.Steps) - 1; i >= 0; i-- {
		s := &c.history.Steps[i]
		if !s.Verb.disturbs() {
			continue
		}
		s.stalls[w.region] = max(s.stalls[w.region], until-max(w.arrived, s.Began))
		if s.Began <= w.arrived {
			return
		}
		if s.Began-w.arrived < usualPause {
			until = s.Began
		}
	}
}

// Behind lists the regions with a writer of whom no consumer has a window that ends after a time, in ms.
func (c *Canary) Behind(end int64) (regions []string) {
	for _, w := range c.writers {
		if w.newest <= end && !slices.Contains(regions, w.region) {
			regions = append(regions, w.region)
		}
	}
	slices.Sort(regions)
	return regions
}

// Exposure is what the results lacked when a fault was repaired, of the events that were acknowledged before it. They would have been
// lost if the fault had lasted.
type Exposure struct {
	Events int
	Age    time.Duration // of the oldest, at the fault
}

// exposure takes a writer's missing events for its last ones, since they lie in one partition.
func (c *Canary) exposure(fault time.Duration) (e Exposure) {
	for id, w := range c.writers {
		before, _ := slices.BinarySearch(w.acknowledged, fault)
		has := 0
		for _, t := range c.Totals(id) {
			has = max(has, t.Distinct)
		}
		if has < before {
			e.Events += before - has
			e.Age = max(e.Age, fault-w.acknowledged[has])
		}
	}
	return e
}

// Totals returns what each consumer counts of a writer.
func (c *Canary) Totals(writer int) (totals []Total) {
	for _, of := range c.consumers {
		totals = append(totals, of.totals[writer])
	}
	return totals
}

// Partial returns how many rows consumers hold that are not complete.
func (c *Canary) Partial() (rows int) {
	for _, of := range c.consumers {
		rows += of.partial
	}
	return rows
}
