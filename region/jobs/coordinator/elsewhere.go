package coordinator

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/written"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A topic is remote if it exists only in other regions, as that of a database's one connector does. The region reads a job's other topics
// without it. DESIGN.md says what counts as proof.

// notFound reports whether a log has answered that a topic does not exist. One that denies access has not.
func notFound(t log.Topic) bool { return t.Partitions == 0 && t.Refused == nil }

// producedTo returns the topic that an input's producers write to.
func producedTo(in *plan.Input) string { return cmp.Or(in.CopyOf, in.Topic) }

// regionsWith lists the regions in which a topic exists.
func regionsWith(topic string, all []RegionTopics) (regions []string) {
	for _, r := range all {
		if r.Topics[topic].Partitions > 0 {
			regions = append(regions, string(r.Region))
		}
	}
	slices.Sort(regions)
	return regions
}

// ReadOnlyElsewhere reports whether jobs have sources of a topic in other regions, and none in this one. state is that of shard 0.
func ReadOnlyElsewhere(state *shard.State, topic string, self crdt.RegionID) (found bool) {
	for _, g := range state.Generations() {
		if !slices.ContainsFunc(g.Plan.Sources(), func(in plan.Input) bool { return in.Topic == topic }) {
			continue
		}
		for _, origin := range g.Origins() {
			if !hasSourceOf(g, origin, topic) {
				continue
			}
			if origin == self {
				return false
			}
			found = found || !state.Regions().Removed(origin)
		}
	}
	return found
}

func hasSourceOf(g *shard.Generation, origin crdt.RegionID, topic string) bool {
	for st := range g.Sources(origin) {
		if st.Source.Topic == topic {
			return true
		}
	}
	return false
}

// expectedTopics returns the topics that the region can't do without: those that it has begun to read, and those that it has rows for.
func expectedTopics(state *shard.State, known map[string]log.Topic) map[string]bool {
	expected := map[string]bool{}
	for _, g := range state.Generations() {
		sources := liveSources(state.Catalog(), g.ID)
		for _, d := range sources {
			expected[d.Source.Topic] = true
		}
		pipeWithoutInput := !g.Plan.Needs().Shards && len(sources) == 0 && notFound(known[g.Plan.Sources()[0].Topic])
		if g.Dormant() || pipeWithoutInput {
			continue
		}
		for _, o := range g.Plan.Outputs {
			expected[o.Topic] = true
		}
	}
	return expected
}

// remoteTopics returns the remote topics of some jobs. It calls ask only for those that no other region is known to read.
func (c *Coordinator) remoteTopics(jobs []*plan.Plan, known map[string]log.Topic, ask func(topics []string) []RegionTopics) map[string]bool {
	lacking := map[string]string{} // by topic, the one that producers write to
	for _, j := range jobs {
		for _, in := range j.Sources() {
			if !j.Scope.Regional && notFound(known[in.Topic]) && notFound(known[producedTo(&in)]) {
				lacking[in.Topic] = producedTo(&in)
			}
		}
	}
	if len(lacking) == 0 {
		return nil
	}
	state := c.o.Shards.State(0)
	expected, remote := expectedTopics(state, known), map[string]bool{}
	var unproven []string
	for _, topic := range lists.SortedKeys(lacking) {
		switch {
		case expected[topic]:
		case ReadOnlyElsewhere(state, topic, c.o.Region):
			remote[topic] = true
		default:
			unproven = append(unproven, topic)
		}
	}
	if len(unproven) == 0 {
		return remote
	}
	others := ask(lists.Map(unproven, func(topic string) string { return lacking[topic] }))
	for _, topic := range unproven {
		if len(regionsWith(lacking[topic], others)) > 0 {
			remote[topic] = true
		}
	}
	return remote
}

// remoteSet follows the remote topics from one look at the log to the next. A topic must be remote at two looks in a row, since people
// create a topic in one region after the other, and a broker may hear of it late.
type remoteSet struct {
	latest, confirmed map[string]bool
	// awaitedSince is zero, or when the topic of a capture was first found in no region. Its capture is about to create it.
	awaitedSince time.Time
}

func (r *remoteSet) update(now map[string]bool) {
	r.confirmed = map[string]bool{}
	for topic := range now {
		if r.latest[topic] {
			r.confirmed[topic] = true
		}
	}
	r.latest = now
}

// await notes whether some jobs lack the topic of a capture.
func (r *remoteSet) await(jobs []*plan.Plan, known map[string]log.Topic, now time.Time) {
	isAwaited := func(in plan.Input) bool { return in.OfCapture() && notFound(known[in.Topic]) && !r.latest[in.Topic] }
	switch {
	case !slices.ContainsFunc(jobs, func(j *plan.Plan) bool { return slices.ContainsFunc(j.Sources(), isAwaited) }):
		r.awaitedSince = time.Time{}
	case r.awaitedSince.IsZero():
		r.awaitedSince = now
	}
}

// lookEvery returns how long the last look at the log's topics counts.
func (c *Coordinator) lookEvery() time.Duration {
	if len(c.remote.confirmed) < len(c.remote.latest) || time.Since(c.remote.awaitedSince) < c.o.Look {
		return min(c.o.Tick, c.o.Look)
	}
	return c.o.Look
}

// localInputs returns the inputs that the region has to read itself. A regional job gets no records from elsewhere, so it needs all.
func localInputs(j *plan.Plan, remote map[string]bool) []plan.Input {
	return lists.Filter(j.Sources(), func(in plan.Input) bool { return j.Scope.Regional || !remote[in.Topic] })
}

// decideNoSources records that all topics of a generation are remote, so that no window waits for this region.
func (c *Coordinator) decideNoSources(ctx context.Context, reg *catalog.Catalog, g *shard.Generation) {
	if !reg.HasDecided(g.ID) {
		c.propose(ctx, 0, &shard.SourcesDecided{Generation: g.ID})
	}
}

// ReadsNothing returns a warning if the region reads none of a generation's topics, and the Warnings that explain it. It returns "" for a
// generation that is only about to begin.
func (c *Coordinator) ReadsNothing(id crdt.GenerationID) (warning string, causes []string) {
	reg, g := c.catalog(), c.o.Shards.State(0).Generation(id)
	if g == nil || g.Dormant() || len(reg.Decided(id)) > 0 {
		return "", nil
	}
	if reg.HasDecided(id) && g.Plan.OnlyCaptures() { // only one region captures
		return "", nil
	}
	if reg.HasDecided(id) {
		topics := lists.Map(g.Plan.Sources(), func(in plan.Input) string { return producedTo(&in) })
		slices.Sort(topics)
		return fmt.Sprintf("region %s reads nothing, since the job's topics (%s) were found only in other regions",
			c.o.Region, strings.Join(slices.Compact(topics), ", ")), c.Warnings(id)
	}
	if causes = c.Warnings(id); len(causes) == 0 {
		return "", nil
	}
	return fmt.Sprintf("region %s reads nothing, so the results lack its records", c.o.Region), causes
}

// regionNotes tells a job's author which of its topics only some regions have, and what keeps the other regions from reading the job.
// all begins with this region. told has the topics of the running job, whose author knows where they are. It is a pure function.
func regionNotes(j *plan.Plan, all []RegionTopics, remote map[string]bool, told []string) (notes []string) {
	tell := func(format string, args ...any) {
		if s := fmt.Sprintf(format, args...); !slices.Contains(notes, s) {
			notes = append(notes, s)
		}
	}
	for i, r := range all {
		if r.Err != nil {
			tell("the log of %s does not answer, so its topics were not checked: %v", r.Region, r.Err)
			continue
		}
		reads := "reads the job's other topics"
		if lists.All(j.UserSources(), func(in plan.Input) bool { return notFound(r.Topics[producedTo(&in)]) }) {
			reads = "reads nothing"
		}
		for _, in := range j.Sources() {
			name := producedTo(&in)
			t, having := r.Topics[name], regionsWith(name, all)
			switch {
			case i == 0 && !remote[in.Topic]: // problems tells of it
			case t.Refused != nil && t.Partitions == 0:
				tell("topic %s can't be looked at in %s (%s): that region reads nothing until it may describe and read it", name, r.Region, t.Refused)
			case r.Topics[in.Topic].Compacted && !copies(j):
				tell("%s: that region reads nothing until it is not", compacted(&in, r.Region))
			case !notFound(t), in.Clock, in.OfCapture(), written.IsTopic(in.Topic):
			case j.Scope.Regional:
				tell("topic %s does not exist in %s: that region reads nothing until it does", name, r.Region)
			case slices.Contains(told, name):
			case len(having) > 0 || remote[in.Topic]:
				tell("topic %s exists only in %s: %s %s, and will read this topic if it is created there",
					name, cmp.Or(strings.Join(having, ", "), "other regions"), r.Region, reads)
			}
		}
	}
	return notes
}
