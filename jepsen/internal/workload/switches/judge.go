package switches

import (
	"encoding/json"
	"fmt"
	"math"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/oracle"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// segment gives the windows that end after a time to a version. The version of a generation that was deleted has the number 0.
type segment struct {
	after int64
	version
}

type timeline []segment

func (t timeline) String() string {
	return strings.Join(lists.Map(t, func(s segment) string { return fmt.Sprintf("version %d after %d", s.number, s.after) }), ", ")
}

// at returns the version that serves the windows with an end.
func (t timeline) at(end int64) version {
	for _, s := range slices.Backward(t) {
		if s.after < end {
			return s.version
		}
	}
	return t[0].version
}

// rows returns the job's rows, given those of each version.
func (t timeline) rows(of func(version) ([]oracle.Row, error)) (all []oracle.Row, err error) {
	for i, s := range t {
		if s.number == 0 || slices.ContainsFunc(t[:i], func(earlier segment) bool { return earlier.version == s.version }) {
			continue
		}
		rows, err := of(s.version)
		if err != nil {
			return nil, err
		}
		all = append(all, lists.Filter(rows, func(r oracle.Row) bool {
			if r.Global {
				r.End = math.MaxInt64
			}
			return t.at(r.End) == s.version
		})...)
	}
	return all, nil
}

// sortedLines returns the lines of rows, in one order.
func sortedLines[R any](rows []R, line func(R) string) []string {
	return slices.Sorted(slices.Values(lists.Map(rows, line)))
}

// judge judges what one sink holds.
type judge struct {
	window   window
	having   bool
	forward  bool
	timeline timeline
	rows     []oracle.Row // at the end
	sink     outlet.Outlet
	costs    outlet.Costs
}

// content returns what a row says, in a form that does not depend on the sink.
func content(v versions.Version) string {
	var values struct{ N, S, Version int64 }
	_ = json.Unmarshal([]byte(v.Text), &values) // values that can't be read match no row
	return fmt.Sprintf("%s from %d to %d: %+v", v.ID.Key, v.ID.Start, v.ID.End, values)
}

// ending returns nil if every consumer ends with the rows of the timeline.
func (j judge) ending(view []outlet.Version) error {
	var want []versions.Version
	wanted := map[versions.ID]bool{}
	for _, r := range j.rows {
		v, err := versions.Parse(r.Line, "", 0)
		if err != nil {
			return err
		}
		want, wanted[v.ID] = append(want, v), true
	}
	// Without a repair, a row may stay that a region has forgotten, or that a lost owner has sent of a global window with `having`.
	unknown := j.costs.OldDisks || j.costs.Restored || (j.window == global && j.having && j.costs.Takeover)
	return j.costs.JudgeConsumers(j.sink, view, j.window == session, func(got []versions.Version) error {
		if unknown && !j.costs.Repaired(j.sink) {
			got = lists.Filter(got, func(v versions.Version) bool {
				v.ID.Generation = ""
				return wanted[v.ID]
			})
		}
		return stream.CompareLines(sortedLines(got, content), sortedLines(want, content))
	})
}

// breaches returns the versions that should never have been sent, by what is wrong with them.
func (j judge) breaches(view []outlet.Version) map[string][]outlet.Version {
	type sent struct {
		id        versions.ID
		rank      versions.Rank
		retracted bool
	}
	// A catalog that is rewound can turn any switch into a correction.
	atomic := j.forward && j.window != global && !j.costs.Rewound
	mayRepeat := j.sink.AtLeastOnce || len(j.costs.Copied) > 0 || j.costs.OldDisks && j.costs.Forced
	found, seen := map[string][]outlet.Version{}, map[sent]outlet.Version{}
	for _, v := range view {
		add := func(wrong bool, why string) {
			if wrong {
				found[why] = append(found[why], v)
			}
		}
		same := sent{v.ID, v.Rank, v.Retracted}
		if atomic && !j.costs.Takeover {
			same.rank.Epoch = 0
		}
		_, twice := seen[same]
		seen[same] = v
		rescanned := j.costs.Takeover && (v.Retracted || j.window == session) // when a lost owner is back
		add(twice && !mayRepeat && !rescanned, "is there twice")
		add(v.ID.Generation != view[0].ID.Generation, "names another generation than the sink's first row")
		add(atomic && !v.Retracted && numberOf(v.Text) != j.timeline.at(v.ID.End).number, "is of a generation that does not serve its window")
		raised := v.Rank.Revision >= versions.CorrectionStep && !j.costs.Repaired(j.sink) // a repair raises it too
		add(atomic && raised, "has the revision of a correction, though there was none")
		add(atomic && v.Retracted && !j.having && j.window != session, "retracts a row, though there was no correction")
	}
	return found
}

// readings has the version that readers have seen of each closed window.
type readings map[int64]reading

type reading struct {
	number int
	row    string
}

// add takes the rows of an answer, and returns those of closed windows that were read from another version before.
func (r readings) add(place string, rows []stream.Row) (differing []string) {
	for _, row := range rows {
		if !row.GetComplete() {
			continue
		}
		now := reading{numberOf(row.Line), place + ": " + row.Line}
		if before, seen := r[row.GetWindowEndMs()]; !seen {
			r[row.GetWindowEndMs()] = now
		} else if before.number != now.number {
			differing = append(differing, before.row+" AND "+now.row)
		}
	}
	return differing
}
