package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
)

// CommitDisorder is by how many ms a database's commit times may go back in its log. It reads the clock before it writes a commit.
const CommitDisorder = 100

// CanCut reports whether the job can be Consistent. The rows of any other are single events, or final by the watermark.
func (p *Plan) CanCut() bool {
	last := p.Last()
	return p.needs.Queries && last.Window.Kind == keyspace.Global && !last.WaitsForRowTime
}

// FollowsEventTime reports whether rows change as event time passes, without any record. The plan need not be complete.
func (p *Plan) FollowsEventTime() bool {
	return p.TTL > 0 || slices.ContainsFunc(p.Stages, func(s *Stage) bool {
		return s.Window.Kind != keyspace.Global || (s.Over() != nil && !s.Over().Sorted())
	})
}

// CutsEventTime reports whether the job is Consistent and FollowsEventTime. Its cuts then say how far that has come.
func (p *Plan) CutsEventTime() bool { return p.cutsEventTime }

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

// Untrue returns why the job can show rows that were never true unless it is Consistent, as the end of a sentence. It returns "" if each row
// is the result over some prefixes of the logs anyway, and if the job's rows are final by the watermark.
func (p *Plan) Untrue() string {
	if !p.Last().Updating || p.onlyFiltersByClock() {
		return ""
	}
	topics, databaseTables := map[string]bool{}, 0
	for _, s := range p.TopicStages() {
		for i := range s.Inputs {
			in := &s.Inputs[i]
			if in.Staged || in.Clock || s.LooksUp(i) { // a version that is looked up holds by its time, whenever it arrives
				continue
			}
			if topics[in.Topic] {
				return "a record of " + in.Topic + " reaches its rows on several ways, and not at the same moment"
			}
			topics[in.Topic] = true
			if in.Table && in.Envelope == Debezium {
				databaseTables++
			}
		}
	}
	switch {
	case databaseTables > 1:
		return "the changes of one transaction arrive in several topics, and not at the same moment"
	case len(topics) > 1 && slices.ContainsFunc(p.Stages, (*Stage).showsMissingPartners):
		return "a row may be shown without its partner, although that came first"
	case slices.ContainsFunc(p.Edges(), p.mixesMoments):
		return "a stage gets the changes of the one before it piece by piece"
	}
	return ""
}

// onlyFiltersByClock reports whether each of the job's rows is made of one record and the current time.
func (p *Plan) onlyFiltersByClock() bool {
	ofClock := make([]bool, len(p.Stages))
	for i, s := range p.Stages {
		clocks := lists.Count(s.Inputs, func(in Input) bool { return in.Clock }) + lists.Count(s.Edges, func(e Edge) bool { return ofClock[e.From] })
		ofClock[i] = clocks == len(s.Inputs)
		if !ofClock[i] && (len(s.Inputs)-clocks > 1 || s.Selection() == nil || s.Over() != nil) {
			return false
		}
	}
	return p.ReadsClock()
}

// LooksUp reports whether one of the stage's inputs is the table of a temporal join.
func (s *Stage) LooksUp(input int) bool {
	j := s.Join()
	return j != nil && j.Kind == Lookup && j.Table == input
}

func (s *Stage) showsMissingPartners() bool {
	j := s.Join()
	return j != nil && j.Over == nil && j.Kind != Lookup && j.Type != Inner && j.Type != Semi
}

// mixesMoments reports whether the stage after an edge can have a part of what one record or the end of one window has changed, or the
// changes of later records without those of earlier ones. Rows that keep their key, or never change, are each true by themselves.
func (p *Plan) mixesMoments(e Edge) bool {
	from, to := p.StageAt(e.From), p.StageAt(e.To)
	if !from.Updating && !from.WaitsForWindow && !from.CopiesWindows {
		return false
	}
	if slices.ContainsFunc(p.Edges(), func(other Edge) bool { return other.From == e.From && other.Number != e.Number }) {
		return true
	}
	staysWithDriver := to.Virtual != nil && p.Last().Virtual != nil // the row is computed where it lies, with the one partner of its key
	return !p.Stays(e) && !to.GroupsRows() && !staysWithDriver
}
