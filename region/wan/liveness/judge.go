// Package liveness tells a region that is down from one behind a bad link, by what all other regions hear of it. DESIGN.md gives
// the reasons.
package liveness

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
)

// Evidence is what a node knows about another region.
type Evidence struct {
	Own State
	// Alone says that the deployment has no third region, not even a witness.
	Alone bool
	// Reports has an entry for each node of a third region that this one is connected to, in order of region.
	Reports []Report
}

// Report is what a node of a third region has said last.
type Report struct {
	From    crdt.RegionID
	Suspect State // of the region in question
	Asker   State // of the region that asks
}

// Verdict says whether a region is down, and why. The Reason is empty for a region that is heard.
type Verdict struct {
	Down   bool
	Reason string
}

func lost(s State) bool { return s == Silent || s == Refusing }

// Judge finds a region down only if all the evidence agrees.
func Judge(e Evidence) Verdict {
	var seen string
	switch e.Own {
	case Refusing:
		seen = "all its nodes refuse connections"
	case Silent:
		seen = "it is silent for longer than its link usually pauses"
	case Late:
		return Verdict{Reason: "it is silent, but not for longer than its link may pause"}
	case Stopping:
		return Verdict{Reason: "it has announced a shutdown, and may be restarting"}
	default:
		return Verdict{}
	}
	doubt := func(format string, args ...any) Verdict {
		return Verdict{Reason: seen + ", but " + fmt.Sprintf(format, args...)}
	}
	switch {
	case e.Alone && e.Own == Refusing:
		return Verdict{true, seen}
	case e.Alone:
		return doubt("there is no witness or third region to confirm that")
	case len(e.Reports) == 0:
		return doubt("no witness or third region can be reached either")
	}
	var agree []string
	for _, r := range e.Reports {
		switch {
		case !lost(r.Suspect):
			return doubt("%s has not lost it", r.From)
		case r.Asker != Heard && r.Asker != Stopping: // the fault may be that node's own
			return doubt("%s does not hear this region either", r.From)
		}
		agree = append(agree, string(r.From))
	}
	return Verdict{true, seen + ", which is confirmed by " + strings.Join(slices.Compact(agree), " and ")}
}
