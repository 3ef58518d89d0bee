package plan

import (
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
)

// commitDisorder is by how many ms a database's commit times may go back in its log. It reads the clock before it writes a commit.
const commitDisorder = 100

// CutsAtEnds reports whether the cuts of a consistent job are where its logs end, and wait for no time. Otherwise only times tell which
// records belong together: those of a database's commits, event times in several topics, or the timestamps of records that were copied.
func (p *Plan) CutsAtEnds() bool {
	sources := p.Sources()
	if slices.ContainsFunc(sources, func(in Input) bool { return in.ByCommit || in.Envelope == Debezium || in.CopyOf != "" }) {
		return false
	}
	return p.GoesByTimestamps() || lists.All(sources, func(in Input) bool { return in.Topic == sources[0].Topic })
}

// GoesByTimestamps reports whether the times of all the job's records are their logs' timestamps, without a watermark delay.
func (p *Plan) GoesByTimestamps() bool {
	return lists.All(p.Sources(), func(in Input) bool { return TimedByLog(&in) && in.Bound == 0 })
}

// CutDelay returns how far behind its watermark a record of the input may still come in time for its cut.
func (in *Input) CutDelay() int64 {
	if in.ByCommit {
		return commitDisorder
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
// is the result over some prefixes of the logs anyway, and for a job with time windows, whose rows are final by the watermark.
func (p *Plan) Untrue() string {
	if !p.Last().Updating || slices.ContainsFunc(p.Stages, func(s *Stage) bool { return s.Window.Kind != keyspace.Global }) {
		return ""
	}
	topics, databaseTables := map[string]bool{}, 0
	for i := range p.topics {
		in := &p.topics[i]
		if topics[in.Topic] {
			return "a record of " + in.Topic + " reaches them on several ways, and not at the same moment"
		}
		topics[in.Topic] = true
		if in.Table && in.Envelope == Debezium {
			databaseTables++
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

func (s *Stage) showsMissingPartners() bool {
	j := s.Join()
	return j != nil && j.Over == nil && j.Type != Inner && j.Type != Semi
}

// mixesMoments reports whether the stage after an edge can have a part of what one record has changed, or the changes of later records
// without those of earlier ones. Rows that keep their key, or never change, are each true by themselves.
func (p *Plan) mixesMoments(e Edge) bool {
	from, to := p.StageAt(e.From), p.StageAt(e.To)
	if !from.Updating {
		return false
	}
	if slices.ContainsFunc(p.Edges(), func(other Edge) bool { return other.From == e.From && other.Number != e.Number }) {
		return true
	}
	return !p.Stays(e) && !to.GroupsRows()
}
