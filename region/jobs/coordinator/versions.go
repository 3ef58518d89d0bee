package coordinator

import (
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
)

// miscount is a job that takes a row of another job more than once from a topic: each version of it, or each region's copy.
type miscount struct {
	reader, topic string
	text          string // with the remedy
}

// checkVersions refuses a file that makes a job miscount, whether it is the reader, the writer or a pipe between them. A job that does
// so already can still be changed, and keeps its warning. before will be applied first.
func checkVersions(st *shard.State, j *plan.Plan, before ...*plan.Plan) error {
	all := slices.Clone(before)
	for _, g := range st.Generations() {
		if st.Serves(g) && !slices.ContainsFunc(before, func(p *plan.Plan) bool { return p.Name == g.Plan.Name }) {
			all = append(all, g.Plan)
		}
	}
	return newMiscount(all, j)
}

// newMiscount describes the first miscount that a file adds to some jobs. It takes the place of the one with its name.
func newMiscount(running []*plan.Plan, j *plan.Plan) error {
	known := miscounts(running)
	for _, m := range miscounts(append(lists.Filter(running, func(p *plan.Plan) bool { return p.Name != j.Name }), j)) {
		if !slices.ContainsFunc(known, func(k miscount) bool { return k.reader == m.reader && k.topic == m.topic }) {
			return errors.New(m.text)
		}
	}
	return nil
}

// changingTopic is a topic that gets several versions of a job's rows.
type changingTopic struct{ writer, envelope string }

func miscounts(jobs []*plan.Plan) (list []miscount) {
	changing, piped := map[string]changingTopic{}, writers{jobs: lists.Filter(jobs, func(j *plan.Plan) bool { return j.Forwards() != "" })}
	for _, j := range jobs {
		for _, s := range j.Emit.Sinks {
			if t := sinks.TraitsOf(s); t.Topic != "" && envelopeOfVersions(j, t) != "" {
				changing[t.Topic] = changingTopic{j.Name, envelopeOfVersions(j, t)}
			}
		}
	}
	all := writers{jobs: lists.Filter(jobs, func(j *plan.Plan) bool { return !j.Needs().Owner })}
	for _, j := range jobs {
		list = append(list, all.pipedTwice(j)...)
		for _, in := range j.Sources() {
			stage, _ := j.ReaderOf(in.Index)
			if in.Table || in.Unique != nil || in.UniqueRows || !j.Needs().Shards || !addsUp(stage) {
				continue
			}
			for _, topic := range piped.pipedInto(in.Topic) {
				if c, ok := changing[topic]; ok {
					list = append(list, miscount{j.Name, topic, fmt.Sprintf("job %s would count each version of a row of job %s as one more event of topic %s: "+
						"read that topic as a table, with %s (docs/reference/chains.md)", j.Name, c.writer, topic,
						in.SourceMap.Either("table: true and envelope: "+c.envelope, "a PRIMARY KEY and envelope = '"+c.envelope+"'"))})
				}
			}
		}
	}
	return list
}

// envelopeOfVersions returns the envelope that reads a sink's topic, if later records there replace earlier ones, and otherwise "".
// Closed windows of the form rows can be read as events, and whoever asks for appends wants each record to count.
func envelopeOfVersions(j *plan.Plan, sink sinks.Traits) string {
	switch last := j.Last(); {
	case !j.Needs().Shards || j.Needs().Owner || last.Immutable:
	case sink.Flat != nil && sink.Flat.Upsert:
		return "upsert"
	case sink.Flat == nil && (last.Updating || last.Lateness > 0 || j.DeliveryOf(j.Emit.TopicOutlet()).Early):
		return "rows"
	}
	return ""
}

// addsUp reports whether a record that comes twice changes the first aggregates that a stage's records reach. One that picks a key's
// latest record is another way to read a table.
func addsUp(s *plan.Stage) bool {
	if over := s.Over(); over != nil && slices.ContainsFunc(over.Frames, func(f plan.Frame) bool { return countsCopies(f.Aggregate) }) {
		return true
	}
	if s.Selection() == nil {
		return !s.Needs().Owner && slices.ContainsFunc(s.Aggregation().Aggregates, countsCopies)
	}
	return slices.ContainsFunc(s.Plan.Edges(), func(e plan.Edge) bool { return e.From == s.Number && addsUp(s.Plan.StageAt(e.To)) })
}

func countsCopies(a plan.Aggregate) bool {
	switch a.Op {
	case crdt.OpMin, crdt.OpMax, crdt.OpFirst, crdt.OpLast, crdt.OpArgMin, crdt.OpArgMax, crdt.OpDistinct, crdt.OpApproxDistinct, crdt.OpDistinctList:
		return false
	case crdt.OpTopN, crdt.OpBottomN:
		return a.Param.Length() > 1
	}
	return true
}
