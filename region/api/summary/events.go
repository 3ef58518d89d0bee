package summary

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Times in ms.
const (
	hour = 3600_000
	// sameWithin is how far apart two nodes may see the same change. They look every 5 s.
	sameWithin = 15_000
)

// Events merges the nodes' events, and returns the newest since a time: limit of them, and those of the same millisecond as the last.
func Events(regions []*reportv1.RegionReport, since int64, limit int) *watershedv1.EventsResponse {
	out := &watershedv1.EventsResponse{Unknown: first(Unknown(regions), Worst)}
	var all []*watershedv1.Event
	for _, r := range regions {
		for _, n := range r.GetNodes() {
			recent := lists.Filter(n.GetEvents(), func(e *watershedv1.Event) bool { return e.GetTimeMs() >= since })
			all = append(all, recent...)
			out.More = out.More || n.GetMoreEvents() && len(recent) == len(n.GetEvents())
		}
	}
	slices.SortStableFunc(all, func(a, b *watershedv1.Event) int { return cmp.Compare(b.GetTimeMs(), a.GetTimeMs()) })
	events, more := Page(withoutEchoes(all), limit)
	out.Events, out.More = events, out.More || more
	return out
}

// Page returns the first events of a list that has the newest first. It never ends within a millisecond, so that the next page can
// begin before a time.
func Page(list []*watershedv1.Event, limit int) (page []*watershedv1.Event, more bool) {
	n := min(max(limit, 1), len(list))
	for n < len(list) && list[n].GetTimeMs() == list[n-1].GetTimeMs() {
		n++
	}
	return first(list, n), n < len(list)
}

// withoutEchoes keeps one event of a change that several nodes have seen. What one node has seen twice has happened twice, and only one
// node sees a call.
func withoutEchoes(newestFirst []*watershedv1.Event) []*watershedv1.Event {
	type change struct {
		time  int64
		nodes []string
	}
	seen := map[string][]*change{} // by text
	return lists.Filter(newestFirst, func(e *watershedv1.Event) bool {
		if e.GetKind() == "call" {
			return true
		}
		node, changes := e.GetRegion()+"/"+e.GetNode(), seen[e.GetText()]
		changes = slices.DeleteFunc(changes, func(c *change) bool { return c.time-e.GetTimeMs() > sameWithin })
		c, echo := lists.Find(changes, func(c *change) bool { return !slices.Contains(c.nodes, node) })
		if echo {
			c.nodes = append(c.nodes, node)
		} else {
			changes = append(changes, &change{e.GetTimeMs(), []string{node}})
		}
		seen[e.GetText()] = changes
		return !echo
	})
}

// judgeChanges asks what has changed in the last hour, and who did it. A change is no fault.
func (s *Summary) judgeChanges() {
	since := s.in.Now - hour
	s.events = Events(s.in.Regions, since, Worst).GetEvents()
	var call *watershedv1.Event
	for _, r := range s.regions {
		if r.silent() {
			s.find(changes, "unknown", unknown, r.about(nil), "The events of region %s are missing", r.name)
		}
		for _, n := range r.nodes {
			if id := n.GetNode().GetId(); n.GetNode().GetNote() != "" {
				s.find(changes, "unknown", unknown, &watershedv1.Subject{Region: r.name, Node: id}, "The events of node %s are missing", id)
			}
			if c := n.GetLastCall(); c != nil && c.GetTimeMs() >= max(since, call.GetTimeMs()) {
				call = c
			}
		}
	}
	tell := func(what string, e *watershedv1.Event) string {
		return sentence("The last %s, %s ago: %s", what, span(s.in.Now-e.GetTimeMs()), e.GetText())
	}
	switch {
	case len(s.events) == 0:
		s.calm[changes] = "No node has seen a change in the last hour."
	case call == nil:
		s.calm[changes] = tell("change", s.events[0])
	case s.events[0].GetKind() == "call":
		s.calm[changes] = tell("request", call)
	default:
		s.calm[changes] = tell("change", s.events[0]) + " " + tell("request", call)
	}
}
