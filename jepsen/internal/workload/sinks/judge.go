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
	needless   = breach{verdict.Output, "is sent again, though the sink had it and can be read"}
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
	for _, b := range []breach{twice, sentAgain, needless, goesBack, impossible, hidden, unfounded, early, lacking} {
		if wrong := found[b]; len(wrong) > 0 {
			summary := fmt.Sprintf("%s: a version %s (%d of %d)", what, b.says, len(wrong), len(view))
			outlet.Violated(book, wrong[0].Version, b.promise, summary, lists.Map(wrong, offence.String)...)
		}
	}
	if len(found) == 0 {
		book.Held(verdict.Output, len(view))
		book.Held(verdict.Complete, lists.Count(view, func(v outlet.Version) bool { return v.Rank.Complete && !v.Retracted }))
	}
}

// offence is a version that breaks a rule, perhaps together with an earlier one.
type offence struct {
	outlet.Version
	earlier *outlet.Version
}

func (o offence) String() string {
	if o.earlier == nil {
		return o.Version.String()
	}
	return fmt.Sprintf("%s THEN %s", o.earlier, o.Version)
}

// breaches returns the versions that break each rule.
func (j judge) breaches(view []outlet.Version) map[breach][]offence {
	type logged struct {
		region string
		id     versions.ID
	}
	type sent struct {
		id        versions.ID
		rank      versions.Rank
		retracted bool
	}
	found, last := map[breach][]offence{}, map[logged]outlet.Version{}
	inEpoch, ever := map[sent]outlet.Version{}, map[sent]outlet.Version{}
	for _, v := range view {
		if b, broken := j.contents(v.Version); broken {
			found[b] = append(found[b], offence{v, nil})
		}
		same := sent{v.ID, v.Rank, v.Retracted}
		alike := sent{v.ID, versions.Rank{Revision: v.Rank.Records(), Complete: v.Rank.Complete}, v.Retracted}
		if before, ok := inEpoch[same]; ok && !j.mayRepeat(before, v) {
			found[twice] = append(found[twice], offence{v, &before})
		} else if before, ok := ever[alike]; ok && !j.maySendAgain(before, v) {
			found[sentAgain] = append(found[sentAgain], offence{v, &before})
		}
		if before, ok := last[logged{v.Region, v.ID}]; ok && v.Ordered && v.Rank.Compare(before.Rank) < 0 && !j.startsOver(before, v) {
			found[goesBack] = append(found[goesBack], offence{v, &before})
		}
		inEpoch[same], ever[alike], last[logged{v.Region, v.ID}] = v, v, v
	}
	if again := j.needless(view); len(again) > 0 {
		found[needless] = again
	}
	return found
}

// lost reports whether a version is in the topic of a removed region, which counts as empty.
func (j judge) lost(v outlet.Version) bool {
	return j.sink.Regional && slices.Contains(j.costs.Removed, v.Region)
}

// needless returns the complete rows that repeat the version which they replace. No takeover excuses that where all regions write
// to one fenced sink, and repairs write only differences. A region that has forgotten may.
func (j judge) needless(view []outlet.Version) (found []offence) {
	if !j.sink.Fenced || !j.costs.AlwaysRepairs || j.costs.OldDisks || j.costs.Restored {
		return nil
	}
	held := map[versions.ID]outlet.Version{}
	for _, v := range slices.SortedFunc(slices.Values(view), func(a, b outlet.Version) int { return a.Rank.Compare(b.Rank) }) {
		before := held[v.ID]
		held[v.ID] = v
		was, _ := rowOf(before.Version) // contents reports values that can't be read
		is, _ := rowOf(v.Version)
		if was == is && before.Rank.Complete && v.Rank.Complete && !v.Retracted {
			found = append(found, offence{v, &before})
		}
	}
	return found
}

// mayRepeat reports whether a version may come twice in one epoch.
func (j judge) mayRepeat(first, again outlet.Version) bool {
	copied := slices.ContainsFunc(j.costs.Copied, func(r string) bool { return again.Region == "" || again.Region == r })
	return j.sink.AtLeastOnce || copied || j.startsOver(first, again)
}

// maySendAgain reports whether a version may come again under another epoch or revision.
func (j judge) maySendAgain(first, again outlet.Version) bool {
	return j.mayRepeat(first, again) || len(j.costs.Copied) > 0 || j.costs.TakeoverBetween(first.Rank.Epoch, again.Rank.Epoch) || j.lost(first)
}

// startsOver reports whether a region may send again in an epoch what it has forgotten: one with every-region that is restored
// (docs/reference/delivery.md), or one from old disks that a force had left alone (docs/operations/restore.md).
func (j judge) startsOver(first, next outlet.Version) bool {
	return (j.everyRegion && j.costs.Restored || j.costs.OldDisks && j.costs.Forced) && j.costs.Forgotten(first, next)
}

// contents judges a version by itself.
func (j judge) contents(v versions.Version) (b breach, broken bool) {
	r, err := rowOf(v)
	records := v.Rank.Records()
	switch {
	case v.Retracted && j.costs.Repaired(j.sink) && j.costs.Takeover: // the new owner may lack the row's records as yet
		return unfounded, len(j.within(v.ID)) == 0
	case v.Retracted && j.window == session: // it has the revision of what the session has become
		return unfounded, records > uint64(len(j.events[v.ID.Key])) || len(j.within(v.ID)) == 0
	case v.Retracted:
		return unfounded, j.shows(int64(records)) || records > uint64(len(j.within(v.ID)))
	case err != nil || uint64(r.count) != records || !j.possible(r, false):
		return impossible, true
	case !j.shows(r.count):
		return hidden, true
	case v.Rank.Complete:
		return lacking, j.window == global || !j.possible(r, true)
	}
	return early, !j.partial
}

// ending returns nil if every consumer ends with the oracle's rows.
func (j judge) ending(view []outlet.Version) error {
	if err := j.costs.JudgeConsumers(j.sink, view, j.window == session, j.compare); err != nil {
		return err
	}
	if j.costs.Takeover || j.sink.AtLeastOnce || len(j.costs.Copied) > 0 {
		return nil
	}
	return j.compare(versions.ByOneRule(outlet.Plain(view))) // retractions are exact until versions repeat, also without repairs
}

func (j judge) compare(current []versions.Version) error {
	line := func(r row, complete bool) string {
		return fmt.Sprintf("%s from %d to %d: n %d, s %d, complete %t", r.id.Key, r.id.Start, r.id.End, r.count, r.sum, complete)
	}
	var got []string
	for _, v := range current {
		if r, _ := rowOf(v); !j.mayStay(r) { // values that can't be read match no row
			got = append(got, line(r, v.Rank.Complete))
		}
	}
	want := lists.Map(j.rows, func(r row) string { return line(r, j.window != global) })
	slices.Sort(got)
	slices.Sort(want)
	return stream.CompareLines(got, want)
}

// mayStay reports whether `having` hides a row in the end, and the manual lets a version of it stay in a sink that is not repaired:
// one that a region has forgotten, or a lost owner's of a global window.
func (j judge) mayStay(r row) bool {
	unknown := j.costs.OldDisks || j.costs.Restored || (j.window == global && j.costs.Takeover)
	if !j.having || !unknown || j.costs.Repaired(j.sink) {
		return false
	}
	return !slices.ContainsFunc(j.rows, func(shown row) bool {
		return shown.id == r.id || j.window == session && shown.id.Key == r.id.Key && shown.id.Start < r.id.End && r.id.Start < shown.id.End
	})
}
