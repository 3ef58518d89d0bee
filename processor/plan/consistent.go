package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
)

// CommitDisorder is by how many ms a database's commit times may go back in its log. It reads the clock before it writes a commit.
const CommitDisorder = 100

// CanCut reports whether the rows of a job with queries can be those of cuts. Otherwise each is a single event, or waits for the
// watermark to pass a time of its own. The plan need not be complete.
func (p *Plan) CanCut() bool {
	all, last := PropertiesOf(p.Stages), len(p.Stages)-1
	hasWindows := slices.ContainsFunc(all, func(rows Properties) bool { return rows.WaitsForWindow })
	return hasWindows || all[last].Updating || (p.Stages[last].Window.Kind == keyspace.Global && !all[last].WaitsForRowTime)
}

// FollowsEventTime reports whether rows change as event time passes, without any record. The plan need not be complete.
func (p *Plan) FollowsEventTime() bool {
	return p.TTL > 0 || slices.ContainsFunc(p.Stages, func(s *Stage) bool {
		return s.Window.Kind != keyspace.Global || (s.Over() != nil && !s.Over().Sorted())
	})
}

// CutsEventTime reports whether the job is Consistent and FollowsEventTime. Its cuts then say how far that has come.
func (p *Plan) CutsEventTime() bool { return p.cutsEventTime }

// ShowsOpenWindowsLate reports whether the job's rows are final only at the ends of fixed windows, and may reach queries DefaultEvery late
// until then.
func (p *Plan) ShowsOpenWindowsLate() bool {
	last := p.Last()
	return last.WaitsForWindow && last.Window.Kind != keyspace.Session && slices.ContainsFunc(p.flows, func(f Flow) bool { return f.ForQueries })
}

// OpenUntil returns the watermark that closes all windows with events up to a time. It is crdt.MaxTime if the job's rows are also made of
// records that no closed window has passed on.
func (p *Plan) OpenUntil(newest int64) int64 {
	end := int64(crdt.MinTime)
	for _, s := range p.TopicStages() {
		switch w := &s.Window; {
		case w.Kind == keyspace.Global || s.IsLast():
			return crdt.MaxTime
		case newest == crdt.MinTime:
		case w.Kind == keyspace.Session:
			end = max(end, newest+w.Size)
		default:
			end = max(end, w.EndOfLast(newest))
		}
	}
	return end
}

// CutsAtEnds reports whether the cuts of a consistent job are where its logs end. Otherwise only times tell which records belong
// together, and those of all sources are on one scale. piped says that a pipe writes one of its topics, which keeps only the timestamps.
func (p *Plan) CutsAtEnds(piped bool) bool {
	sources := p.UserSources()
	oneScale := p.GoesByTimestamps() || lists.All(sources, func(in Input) bool { return in.Topic == sources[0].Topic })
	switch {
	case p.cutsEventTime: // its quiet partitions are idle only after a long time
		return true
	case p.OnlyCaptures() && p.TalliesCommits():
		return true
	case lists.All(sources, func(in Input) bool { return in.ByCommit }): // they are CommitTopics, so times still keep a transaction together
		return true
	case lists.All(sources, func(in Input) bool { return in.ByCommit || in.Envelope == Debezium }):
		return false
	case !oneScale:
		return !p.AlignsEventTimes
	}
	return !piped && !slices.ContainsFunc(sources, func(in Input) bool { return in.CopyOf != "" })
}

// CommitTopics returns the topics whose records count at the times of a database's commits.
func (p *Plan) CommitTopics() (topics []string) {
	for _, in := range p.Sources() {
		if in.ByCommit {
			topics = append(topics, in.Topic)
		}
	}
	return topics
}

// TalliesCommits reports whether all CommitTopics are of captures, whose tally shows no cut that splits a transaction.
func (p *Plan) TalliesCommits() bool {
	return p.Tally() != nil && lists.All(p.Sources(), func(in Input) bool { return in.OfCapture() || !in.ByCommit })
}

// GoesByTimestamps reports whether the times of all the job's records are their logs' timestamps or those of commits, without a watermark delay.
func (p *Plan) GoesByTimestamps() bool {
	return lists.All(p.UserSources(), func(in Input) bool { return (in.ByCommit || TimedByLog(&in)) && in.Bound == 0 })
}

// CutDelay returns how far behind its watermark a record of the input may still come in time for its cut.
func (in *Input) CutDelay() int64 {
	if in.ByCommit {
		return CommitDisorder
	}
	return 0
}

// Reached returns the time up to which a source of the input has no further records for a cut, given its watermark. through is 0, or a
// time at which its log had no more records.
func (in *Input) Reached(watermark, through int64) int64 {
	reached := watermark
	if watermark != crdt.MinTime && watermark != crdt.MaxTime {
		reached -= in.CutDelay() + 1
	}
	if through != 0 {
		reached = max(reached, through-in.Bound)
	}
	return reached
}
