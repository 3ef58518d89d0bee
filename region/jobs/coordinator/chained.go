package coordinator

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
)

// writers is what decides how a job reads the topics of other jobs.
type writers struct {
	jobs    []*plan.Plan // those whose rows have revisions
	regions int          // that hold data, or did: the topics keep the duplicates of a removed region's rows
}

// writersFor returns the jobs besides one, including some that are about to be applied.
func (c *Coordinator) writersFor(j *plan.Plan, before ...*plan.Plan) writers {
	return writersIn(c.o.Shards.State(0), c.o.Members, c.o.Witnesses, j, before...)
}

func writersIn(st *shard.State, founders, witnesses []crdt.RegionID, j *plan.Plan, before ...*plan.Plan) writers {
	running := lists.Map(st.Generations(), func(g *shard.Generation) *plan.Plan { return g.Plan })
	jobs := lists.Filter(slices.Concat(before, running), func(p *plan.Plan) bool { return p.Name != j.Name && !p.Needs().Owner })
	removed := st.Regions().Removals() - len(lists.Filter(witnesses, st.Regions().Removed))
	return writers{jobs: jobs, regions: len(st.Regions().List(founders, witnesses)) + removed}
}

// WantsUniqueRows reports whether a new generation is to have plan.Stored.UniqueRows, as if some other jobs were applied before it.
func (c *Coordinator) WantsUniqueRows(j *plan.Plan, before ...*plan.Plan) bool {
	w := c.writersFor(j, before...)
	return w.regions > 1 && j.WantsUniqueRows(w.jobs)
}

// chainWarnings returns the duplicateWarnings of a running generation. Only the one that serves is worth a replay.
func (c *Coordinator) chainWarnings(g *shard.Generation) []string {
	if !c.o.Shards.State(0).Serves(g) {
		return nil
	}
	return c.writersFor(g.Plan).duplicateWarnings(g.Plan)
}

// of returns the job that writes a topic, or nil, and the traits of its sink.
func (w writers) of(topic string) (*plan.Plan, sinks.Traits) {
	for _, j := range w.jobs {
		for _, s := range j.Emit.Sinks {
			if t := sinks.TraitsOf(s); t.Topic == topic {
				return j, t
			}
		}
	}
	return nil, sinks.Traits{}
}

// formWarnings tells a job's author of topics that are tables but are not read as such, and of what deduplication costs.
func (w writers) formWarnings(j *plan.Plan) (warnings []string) {
	for _, in := range j.Sources() {
		writer, sink := w.of(in.Topic)
		needsEnvelope := func(name string) string {
			return fmt.Sprintf("topic %s has the rows of job %s, and each version of a row counts as a record: with %s only the current one does",
				in.Topic, writer.Name, in.SourceMap.Either("table: true and envelope: "+name, "envelope = '"+name+"'"))
		}
		switch {
		case writer == nil || !j.Needs().Shards:
		case sink.Flat == nil && in.Envelope != plan.JobRows:
			warnings = append(warnings, needsEnvelope("rows"))
		case sink.Flat != nil && sink.Flat.Upsert && in.Envelope != plan.Upsert:
			warnings = append(warnings, needsEnvelope("upsert"))
		case sink.Flat != nil && in.Envelope == plan.JobRows:
			warnings = append(warnings, fmt.Sprintf("topic %s has the flat rows of job %s, which %s can't read: read it as an ordinary source, or give that job's sink %s",
				in.Topic, writer.Name, in.SourceMap.Say("envelope: rows"), writer.SourceMap().Either("form: rows", "kafka.form = 'rows'")))
		case in.UniqueRows && j.TTL == 0 && j.Last().Window.Kind == keyspace.Global:
			warnings = append(warnings, fmt.Sprintf("topic %s has the rows of job %s. To count each once, this job stores about 70 bytes for each of them, "+
				"and a global window never drops those", in.Topic, writer.Name))
		}
	}
	return warnings
}

// chain is a topic that has all rows of a job in every region.
type chain struct{ writer, topic string }

// withoutDeduplication returns the chains from which a job takes each row only in the row's home region.
func (w writers) withoutDeduplication(j *plan.Plan) (chains []chain) {
	if w.regions < 2 || !j.Needs().Shards {
		return nil
	}
	for _, in := range j.Sources() {
		if !j.SkipsDuplicates(&in) || in.UniqueRows {
			continue
		}
		for _, writer := range w.sendingTo(in.Topic) {
			if c := (chain{writer.Name, in.Topic}); !slices.Contains(chains, c) {
				chains = append(chains, c)
			}
		}
	}
	return chains
}

// sendingTo returns the jobs whose rows reach a topic in every region, directly or through pipes.
func (w writers) sendingTo(topic string) []*plan.Plan {
	topics := w.pipedInto(topic)
	feeds := func(s sinks.Sink) bool { return slices.Contains(topics, sinks.TraitsOf(s).Topic) }
	return lists.Filter(w.jobs, func(j *plan.Plan) bool {
		return j.SendsBeside(j.Emit.TopicOutlet()) && slices.ContainsFunc(j.Emit.Sinks, feeds)
	})
}

// pipedInto returns a topic, and all topics whose duplicates pipes forward to it.
func (w writers) pipedInto(topic string) []string {
	topics := []string{topic}
	for i := 0; i < len(topics); i++ {
		for _, j := range w.jobs {
			if j.Forwards() != topics[i] || len(j.Scope.Regions) > 0 {
				continue
			}
			if from := j.Sources()[0].Topic; !slices.Contains(topics, from) {
				topics = append(topics, from)
			}
		}
	}
	return topics
}

// remedy says how a job comes to take each row from any region. flags are those that its switch needs.
func (w writers) remedy(j *plan.Plan, flags string) string {
	commands := fmt.Sprintf("watershed job replay %s --job FILE, and then watershed job switch %[1]s --to REPLAY%s", j.Name, flags)
	if j.WantsUniqueRows(w.jobs) && !j.Stored.UniqueRows {
		return "A replay corrects that: " + commands
	}
	return "To correct that, give it the writer's stages or a source with unique (docs/reference/chains.md), and run " + commands
}

// duplicateWarnings tells of topics that every region writes, if the job counts their rows less safely than it could.
func (w writers) duplicateWarnings(j *plan.Plan) []string {
	warnings := lists.Map(w.withoutDeduplication(j), func(c chain) string {
		return fmt.Sprintf("this job takes each row of job %s only from topic %s in the row's home region. So rows wait while a region is lost, "+
			"and are missing if it is removed before they are read. %s", c.writer, c.topic, w.remedy(j, ""))
	})
	return slices.Concat(warnings, w.pipeWarnings(j), w.rankWarnings(j))
}

// rankWarnings tells of tables that take the latest version of any region, which may come from one that was cut off.
func (w writers) rankWarnings(j *plan.Plan) (warnings []string) {
	if w.regions < 2 || j.Scope.Regional {
		return nil
	}
	for _, in := range j.Sources() {
		writer, _ := w.of(in.Topic)
		if !in.Table || writer == nil || !writer.SendsBeside(writer.Emit.TopicOutlet()) {
			continue
		}
		remedy := fmt.Sprintf("With %s each region reads only its own copy of the topic, but also only its own records of other topics", in.SourceMap.Say("scope: region"))
		switch stage, _ := j.ReaderOf(in.Index); {
		case writer.Revises() || stage.Needs().Versions:
		case in.Envelope == plan.Upsert && !in.RanksRevisions:
			remedy = fmt.Sprintf("A replay corrects that: watershed job replay %s --job FILE", j.Name)
		default:
			continue
		}
		warnings = append(warnings, fmt.Sprintf("when a region returns, its stale rows of job %s in topic %s may briefly take this job's results backwards. %s (docs/reference/chains.md)",
			writer.Name, in.Topic, remedy))
	}
	return slices.Compact(warnings)
}

// pipeWarnings tells a running job of its pipedTwice.
func (w writers) pipeWarnings(j *plan.Plan) []string {
	return slices.Compact(lists.Map(w.pipedTwice(j), func(m miscount) string { return m.text }))
}

// pipedTwice lists the pipes that bring a job the same rows in several named regions. They mark no duplicates, since a row's home region
// may not be among theirs.
func (w writers) pipedTwice(j *plan.Plan) (list []miscount) {
	if !j.Needs().Shards {
		return nil
	}
	var topics []string
	for _, in := range j.Sources() {
		if j.SkipsDuplicates(&in) {
			topics = append(topics, w.pipedInto(in.Topic)...)
		}
	}
	for _, pipe := range w.jobs {
		if len(pipe.Scope.Regions) < 2 || !slices.Contains(topics, pipe.Forwards()) {
			continue
		}
		for _, writer := range w.sendingTo(pipe.Sources()[0].Topic) {
			list = append(list, miscount{j.Name, pipe.Forwards(), fmt.Sprintf("pipe %s forwards all rows of job %s in each of %s, so job %s takes each row once "+
				"for each of these regions: give its source unique, or give the pipe one region or no list of regions (docs/reference/chains.md)",
				pipe.Name, writer.Name, pipe.Scope.Where(), j.Name)})
		}
	}
	return list
}

// WrittenEverywhere reports whether a job writes all its rows to a topic in every region, directly or through pipes. st is shard 0.
func WrittenEverywhere(st *shard.State, topic string) bool {
	w := writers{jobs: lists.Map(st.Generations(), func(g *shard.Generation) *plan.Plan { return g.Plan })}
	return len(w.sendingTo(topic)) > 0
}

// RowsLostWith names the jobs that may miss rows of other jobs once a region is removed, each with its remedy. st is shard 0.
func RowsLostWith(st *shard.State, founders, witnesses []crdt.RegionID, region string) (lost []string) {
	for _, g := range lists.Filter(st.Generations(), st.Serves) {
		w := writersIn(st, founders, witnesses, g.Plan)
		for _, c := range w.withoutDeduplication(g.Plan) {
			lost = append(lost, fmt.Sprintf("job %s misses any rows of job %s whose home region is %s, unless it has read them from topic %s there. %s",
				g.Plan.Name, c.writer, region, c.topic, w.remedy(g.Plan, " --drop-history "+region)))
		}
	}
	return lost
}
