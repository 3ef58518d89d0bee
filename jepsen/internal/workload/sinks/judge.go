package sinks

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// judge judges what one sink holds.
type judge struct {
	*model
	sink  outlet.Outlet
	costs outlet.Costs
}

// breach is a rule that a sink has broken.
type breach struct {
	promise verdict.Promise
	says    string
}

var (
	twice      = breach{verdict.Output, "is there twice"}
	sentAgain  = breach{verdict.Output, "is sent again under another epoch, though nobody has taken over"}
	goesBack   = breach{verdict.Output, "comes after a higher one"}
	impossible = breach{verdict.Output, "has other values than any first records of the logs give"}
	hidden     = breach{verdict.Output, "is sent although `having` hides it"}
	unfounded  = breach{verdict.Output, "retracts a row that can't have gone"}
	early      = breach{verdict.Output, "is not complete, though the job waits for all regions"}
	lacking    = breach{verdict.Complete, "is marked complete, and lacks a record from before its window closed"}
)

// versions records a verdict on each version that a consumer reads.
func (j judge) versions(view []outlet.Version, what string, book *verdict.Book) {
	found := j.breaches(view)
	for _, b := range []breach{twice, sentAgain, goesBack, impossible, hidden, unfounded, early, lacking} {
		if records := found[b]; len(records) > 0 {
			book.Violated(b.promise, fmt.Sprintf("%s: a version %s (%d of %d)", what, b.says, len(records), len(view)), records...)
		}
	}
	if len(found) == 0 {
		book.Held(verdict.Output, len(view))
		book.Held(verdict.Complete, lists.Count(view, func(v outlet.Version) bool { return v.Rank.Complete && !v.Retracted }))
	}
}

// breaches returns the versions that break each rule.
func (j judge) breaches(view []outlet.Version) map[breach][]string {
	type logged struct {
		region string
		id     versions.ID
	}
	type sent struct {
		id        versions.ID
		rank      versions.Rank
		retracted bool
	}
	found, last := map[breach][]string{}, map[logged]outlet.Version{}
	inEpoch, ever := map[sent]outlet.Version{}, map[sent]outlet.Version{}
	for _, v := range view {
		if b, broken := j.contents(v.Version); broken {
			found[b] = append(found[b], v.String())
		}
		same := sent{v.ID, v.Rank, v.Retracted}
		alike := sent{v.ID, versions.Rank{Revision: v.Rank.Revision, Complete: v.Rank.Complete}, v.Retracted}
		if before, ok := inEpoch[same]; ok && !j.mayRepeat(v.Region) {
			found[twice] = append(found[twice], fmt.Sprintf("%s AND %s", before, v))
		} else if before, ok := ever[alike]; ok && !j.mayRepeat("") && !j.costs.Takeover {
			found[sentAgain] = append(found[sentAgain], fmt.Sprintf("%s AND %s", before, v))
		}
		if before, ok := last[logged{v.Region, v.ID}]; ok && v.Ordered && v.Rank.Compare(before.Rank) < 0 && !j.startsOver() {
			found[goesBack] = append(found[goesBack], fmt.Sprintf("%s THEN %s", before, v))
		}
		inEpoch[same], ever[alike], last[logged{v.Region, v.ID}] = v, v, v
	}
	return found
}

// mayRepeat reports whether a region may send a version twice in one epoch. "" stands for any region.
func (j judge) mayRepeat(region string) bool {
	copied := slices.ContainsFunc(j.costs.Copied, func(r string) bool { return region == "" || region == r })
	return j.sink.AtLeastOnce || copied || j.startsOver()
}

// startsOver reports whether a region may send again in an epoch what it has forgotten: one with every-region that is restored
// (docs/guides/sinks.md, "Rarer cases"), or one from old disks that a force had left alone (docs/operations/restore.md).
func (j judge) startsOver() bool {
	return j.everyRegion && j.costs.Restored || j.costs.OldDisks && j.costs.Forced
}

// contents judges a version by itself.
func (j judge) contents(v versions.Version) (b breach, broken bool) {
	r, err := rowOf(v)
	switch {
	case v.Retracted && j.window == session: // it has the revision of what the session has become
		return unfounded, v.Rank.Revision > uint64(len(j.events[v.ID.Key])) || len(j.within(v.ID)) == 0
	case v.Retracted:
		return unfounded, j.shows(int64(v.Rank.Revision)) || v.Rank.Revision > uint64(len(j.within(v.ID)))
	case err != nil || uint64(r.count) != v.Rank.Revision || !j.possible(r, false):
		return impossible, true
	case !j.shows(r.count):
		return hidden, true
	case v.Rank.Complete:
		return lacking, j.window == global || !j.possible(r, true)
	}
	return early, !j.partial
}

// ending returns nil if a consumer ends with the oracle's rows.
func (j judge) ending(view []outlet.Version) error {
	line := func(r row, complete bool) string {
		return fmt.Sprintf("%s from %d to %d: n %d, s %d, complete %t", r.id.Key, r.id.Start, r.id.End, r.count, r.sum, complete)
	}
	// Retractions are exact until versions repeat. Only then a consumer needs the two rules for sessions, which upsert follows itself.
	twoRules := j.window == session && !j.sink.InPlace && (j.costs.Takeover || j.mayRepeat(""))
	var got []string
	for _, v := range versions.Current(lists.Map(view, func(v outlet.Version) versions.Version { return v.Version }), twoRules) {
		if r, _ := rowOf(v); !j.mayStay(r) { // values that can't be read match no row
			got = append(got, line(r, v.Rank.Complete))
		}
	}
	want := lists.Map(j.rows, func(r row) string { return line(r, j.window != global) })
	slices.Sort(got)
	slices.Sort(want)
	return stream.CompareLines(got, want)
}

// mayStay reports whether `having` hides a row in the end, and the manual lets a version of it stay in a sink: one that a region has
// forgotten (docs/operations/restore.md), or a lost owner's of a global window (docs/guides/sinks.md).
func (j judge) mayStay(r row) bool {
	if !j.having || !j.costs.OldDisks && !j.costs.Restored && (j.window != global || !j.costs.Takeover) {
		return false
	}
	return !slices.ContainsFunc(j.rows, func(shown row) bool {
		return shown.id == r.id || j.window == session && shown.id.Key == r.id.Key && shown.id.Start < r.id.End && r.id.Start < shown.id.End
	})
}
