package consistency

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cut"
)

// This file decides when a cut has the rest of the commits that began before its ends.

const (
	// silentFor is how long a partition must have got no change before none is expected. Debezium hands its changes to its producer
	// twice a second, and may stop within a transaction.
	silentFor = time.Second
	// inFlightFor is how long a change may take longer than one that the same producer has sent after it. It allows for one retry.
	inFlightFor = 150 * time.Millisecond
	// No clock has set a commit time that stands still more than staleCommit ms ago, or more than earlyCommit ms ahead.
	staleCommit, earlyCommit = 24 * 60 * 60 * 1000, 10_000
)

// commitState says whether the cut of a question can be taken. Among origins, the greatest one holds.
type commitState uint8

const (
	whole    commitState = iota
	arriving             // a change may be on its way
	outdated             // one commit time goes on long after the ends, so it would take the cut far beyond them
	untimed              // the times tell no transactions apart, so the ends alone make the cut
)

// silence says since when the partitions of changes have not grown. It goes by the answers about their ends, and so by no other clock.
type silence struct {
	asked, answered time.Time // the last question
	ends            catalog.Offsets
	growths         map[crdt.Source]growth
}

// growth is the last one of a log. A later end may be lower, once it leaves out markers.
type growth struct {
	to   int64
	seen time.Time
}

// hear takes the answer about some topics.
func (s *silence) hear(ends catalog.Offsets, topics []string, asked, answered time.Time) {
	next := silence{asked: asked, answered: answered, growths: map[crdt.Source]growth{}}
	for _, end := range ends {
		if !slices.Contains(topics, end.Log.Topic) {
			continue
		}
		last, known := s.growths[end.Log]
		if !known || end.Offset > last.to {
			last = growth{end.Offset, answered}
		}
		next.ends, next.growths[end.Log] = append(next.ends, end), last
	}
	*s = next
}

// lasts reports whether the shards have exactly what a log had at the last question, and it had then been silent for some time.
func (s *silence) lasts(x cut.CommitLog, least time.Duration) bool {
	end, told := s.ends.Of(x.Log)
	last := s.growths[x.Log]
	return told && x.Offset >= end && x.Offset <= last.to && (least == 0 || s.asked.Sub(last.seen) >= least)
}

// commitRule is what a job's way of reading changes means for the wait.
type commitRule struct {
	tallied bool // a tally finds what is split, except for the first change of a renamed table and MySQL's TRUNCATE
	piped   bool // the rest may wait in a pipe, of which only the workers know
	shared  bool // another input reads the same topic, and only one time for both gives them the same records
}

func commitRuleOf(p *plan.Plan, piped bool) commitRule {
	topics := p.CommitTopics()
	shared := slices.ContainsFunc(p.Sources(), func(in plan.Input) bool { return !in.ByCommit && slices.Contains(topics, in.Topic) })
	return commitRule{tallied: p.Tally() != nil, piped: piped, shared: shared && p.GoesByTimestamps()}
}

// commitWait is what a question has seen of the commits that began before its ends.
type commitWait struct {
	commitRule
	heard *silence

	noted     map[crdt.Source]bool // the logs that the shards have up to their ends
	newest    cut.Times            // among the changes that those had by then
	reached   time.Time            // when the shards had all ends; zero before
	overtaken map[crdt.RegionID]time.Time
	landed    catalog.Offsets // nil, or the ends inFlightFor after reached
	outdated  bool
	waited    bool // a change may have been on its way after reached
}

// observe takes a survey and its CommitLogs. The times of the cut are fixed once the shards have the ends, so later commits can't put it off.
func (q *question) observe(v cut.Survey, logs cut.CommitLogs, now time.Time) {
	if q.CommitTopics == nil {
		return
	}
	if q.reached.IsZero() {
		q.approach(v, logs, now)
	}
	if q.reached.IsZero() {
		return
	}
	if q.landed == nil && q.heard.asked.Sub(q.reached) >= inFlightFor {
		q.landed = q.heard.ends
	}
	for _, x := range q.CommitTimes {
		own := logs.Of(x.Origin)
		if _, seen := q.overtaken[x.Origin]; !seen && own.Newest() > x.At {
			q.overtaken[x.Origin] = now
		}
		q.outdated = q.outdated || (q.stands(x.Origin, own.Newest()) && slices.ContainsFunc(own, q.flows))
		q.waited = q.waited || q.awaits(x, own)
	}
}

// approach notes each log's newest change as soon as the shards have its end, since it goes on while they read a backlog of others.
func (q *question) approach(v cut.Survey, logs cut.CommitLogs, now time.Time) {
	reached := len(v.Lacks(q.Ends)) == 0
	for _, x := range logs {
		if end, _ := q.Offsets.Of(x.Log); !q.noted[x.Log] && (reached || x.Offset >= end) {
			q.noted[x.Log], q.newest = true, q.newest.Max(cut.Times{{Origin: x.Log.Region, At: x.Newest}})
		}
	}
	if !reached {
		return
	}
	q.reached, q.ReachedAt, q.UpTo = now, now.UnixMilli(), v.Newest()
	least := v.Least()
	for _, x := range q.newest {
		if q.shared {
			x.At = q.UpTo
		}
		q.CommitTimes = q.CommitTimes.With(x.Origin, max(x.At, least.CommitTime(x.Origin)))
	}
}

// commits returns the state of a question that has observed a survey.
func (q *question) commits(v cut.Survey, logs cut.CommitLogs) (state commitState) {
	if q.CommitTopics != nil && q.reached.IsZero() {
		return arriving
	}
	for _, x := range q.CommitTimes {
		switch own := logs.Of(x.Origin); {
		case len(own) == 0: // it was excused meanwhile
		case q.tellsNothing(x, own, v[0].Step):
			return untimed
		case q.outdated:
			state = outdated
		case q.awaits(x, own):
			state = max(state, arriving)
		}
	}
	return state
}

// stands reports whether an origin's newest commit is still that of the ends. If its time is ahead, the clock may have been set back just
// after it, and all later changes count at about that time.
func (q *question) stands(origin crdt.RegionID, newest int64) bool {
	atEnds := q.newest.Of(origin)
	return newest == atEnds || (atEnds > q.ReachedAt+plan.CommitDisorder && newest <= atEnds+plan.CommitDisorder)
}

// flows reports whether a log has changes that were not in flight when the shards had the ends.
func (q *question) flows(x cut.CommitLog) bool {
	end, told := q.landed.Of(x.Log)
	return told && x.Offset > end
}

// tellsNothing reports whether an origin's time would let in changes that were committed long after the ends.
func (q *question) tellsNothing(upTo cut.Time, logs cut.CommitLogs, last cut.Cut) bool {
	newest := logs.Newest()
	if upTo.At > q.ReachedAt && (q.shared || upTo.At > newest) { // it is another record's timestamp
		return true
	}
	if newest > upTo.At+plan.CommitDisorder { // another database may have a clock that is not ahead
		return upTo.At > q.ReachedAt+plan.CommitDisorder && slices.ContainsFunc(logs, func(x cut.CommitLog) bool {
			return q.flows(x) && x.Newest < upTo.At-plan.CommitDisorder
		})
	}
	noClocks := newest != crdt.MinTime && (newest < q.ReachedAt-staleCommit || newest > q.ReachedAt+earlyCommit)
	return noClocks && (newest == last.CommitTime(upTo.Origin) || slices.ContainsFunc(logs, q.flows))
}

// awaits reports whether a change up to an origin's time may still come. A connector sends its changes in the order of their commits, so
// after a later one, only those in flight can.
func (q *question) awaits(upTo cut.Time, logs cut.CommitLogs) bool {
	silent := silentFor
	if q.tallied {
		silent = 0
	}
	for _, end := range q.heard.ends {
		if end.Log.Region == upTo.Origin && end.Offset > 0 && !slices.ContainsFunc(logs, func(x cut.CommitLog) bool { return x.Log == end.Log }) {
			return true // a new partition
		}
	}
	landed := !q.heard.asked.Before(q.landsAt(upTo.Origin))
	return slices.ContainsFunc(logs, func(x cut.CommitLog) bool {
		quiet := landed && q.heard.lasts(x, silent) && (!q.piped || x.Reached >= min(upTo.At, logs.Newest()))
		return x.Passed < upTo.At && !quiet
	})
}

// landsAt returns when no change of an origin is in flight any more. It is the zero time until a later commit is seen: the partition that
// has the newest one must then be silent like the others.
func (q *question) landsAt(origin crdt.RegionID) time.Time {
	if q.tallied {
		return q.reached.Add(inFlightFor)
	}
	if at, seen := q.overtaken[origin]; seen {
		return at.Add(inFlightFor)
	}
	return time.Time{}
}

// askAt returns when the ends are to be asked for again. pace is that of the steps.
func (q *question) askAt(pace time.Duration) time.Time {
	if q.reached.IsZero() {
		return q.recheckAt
	}
	next := q.heard.answered.Add(pace)
	for _, x := range q.CommitTimes {
		if due := q.landsAt(x.Origin); due.After(q.heard.asked) && due.Before(next) {
			next = due
		}
	}
	return next
}
