package drill

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"
)

// Results is what consumers of the canary job's sink have seen.
type Results struct {
	RTO       float64 `json:"rto_ms"`     // the longest time without new rows after a step
	RPO       float64 `json:"rpo_ms"`     // how far back events were missing when a fault was repaired
	RPOEvents int     `json:"rpo_events"` // how many those were
	Lost      int     `json:"lost"`       // events that the rows lack in the end
	Doubled   int     `json:"doubled"`    // events that they count twice
	Partial   int     `json:"partial"`    // rows that never came complete
	Repeats   int     `json:"repeats"`    // rows that came again unchanged
}

// rto returns how long results stood still after a step. A lost region's events can't count, so it is the time of the region that
// fared best, by its slowest writer.
func (s *Played) rto() time.Duration {
	if len(s.stalls) == 0 {
		return 0
	}
	return slices.Min(slices.Collect(maps.Values(s.stalls)))
}

// Repairing records that the faults which some verbs repair are about to end.
func (h *History) Repairing(verbs ...Verb) {
	for i := range h.Steps {
		s := &h.Steps[i]
		ends := slices.Contains(verbs, repairs[s.Verb]) || (s.Verb == Pause && slices.Contains(verbs, Restart))
		if ends && s.exposed == nil && h.Canary != nil {
			s.exposed = new(h.Canary.exposure(s.Began))
		}
	}
}

// results judges what consumers have seen. sink counts the events by their rows.
func (e Expect) results(h *History, sink Count) (*Results, []Check) {
	var rto time.Duration
	var rpo Exposure
	var rtoAfter, rpoAfter string
	for _, s := range h.Steps {
		if s.rto() > rto {
			rto, rtoAfter = s.rto(), fmt.Sprintf(" (%s)", s)
		}
		if s.exposed != nil && s.exposed.Age > rpo.Age {
			rpo, rpoAfter = *s.exposed, fmt.Sprintf(", %d events (%s)", s.exposed.Events, s)
		}
	}
	r := &Results{RTO: millis(rto), RPO: millis(rpo.Age), RPOEvents: rpo.Events, Lost: sink.Lost, Doubled: sink.Doubled,
		Partial: h.Canary.Partial(), Repeats: h.Canary.repeats}
	within := func(what string, most *time.Duration, got time.Duration, after string) Check {
		if most == nil {
			return Check{what, "any", round(got) + after, true}
		}
		return Check{what, "within " + round(*most), round(got) + after, got <= *most}
	}
	repeats := Check{"repeated rows", "any", strconv.Itoa(r.Repeats), true}
	if e.Repeats != nil {
		repeats = atMost(repeats.What, *e.Repeats, r.Repeats)
	}
	return r, []Check{
		atMost("lost in the sink", e.Lost, r.Lost), atMost("doubled in the sink", e.Doubled, r.Doubled),
		atMost("rows left partial", 0, r.Partial), repeats,
		within("RTO of results", e.RTO, rto, rtoAfter), within("RPO of results", e.RPO, rpo.Age, rpoAfter),
	}
}
