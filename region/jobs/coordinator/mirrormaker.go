package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
)

// mirrorMakerEvery is how often the coordinator looks for new copies. MirrorMaker stores its notes once a minute by default.
const mirrorMakerEvery = 30 * time.Second

// checkCopies fails if a job would count MirrorMaker's copies besides their originals. Otherwise it returns the warnings of copied.
func (c *Coordinator) checkCopies(ctx context.Context, j *plan.Plan) (warnings []string, _ error) {
	names, err := c.o.Logs.Names(ctx)
	if err != nil {
		warnings = append(warnings, fmt.Sprintf("the topics of %s can't be listed, so it is not known whether any is a copy", c.o.Region))
	}
	maker, err := c.o.Logs.MirrorMaker(ctx, names)
	if err != nil {
		c.o.Logger.Debug("it is not known what MirrorMaker 2 copies here", "error", err) // its names for the region's topics are still checked
	}
	if doubled := c.doubledTopics(ctx, j, unnamedCopies(names, maker)); doubled != nil {
		return nil, errors.New(countsTwice(doubled[0], c.o.Region))
	}
	return append(warnings, copied(j, names, maker, c.o.Region, c.o.Members)...), nil
}

// watchMirrorMaker stops the sources that would count copies, until ctx ends.
func (c *Coordinator) watchMirrorMaker(ctx context.Context) {
	for range clock.Rounds(ctx, mirrorMakerEvery) {
		c.stopDoubled(ctx)
	}
}

func (c *Coordinator) stopDoubled(ctx context.Context) {
	st := c.o.Shards.State(0)
	if c.o.Logs == nil || len(c.o.Members) < 2 || len(st.Generations()) == 0 {
		return
	}
	asking, cancel := context.WithTimeout(ctx, mirrorMakerEvery)
	defer cancel()
	names, err := c.o.Logs.Names(asking)
	if err != nil {
		return // the workers report a log that does not answer
	}
	maker, _ := c.o.Logs.MirrorMaker(asking, names) // likewise
	copies := unnamedCopies(names, maker)
	for _, g := range st.Generations() {
		for _, doubled := range c.doubledTopics(asking, g.Plan, copies) {
			for at := range g.Sources(c.o.Region) {
				if at.Source.Topic == doubled.Topic && !g.Superseded(at.Source) {
					c.stop(ctx, Task{g.ID, at.Source}, countsTwice(doubled, c.o.Region), log.ForeignCopies)
				}
			}
		}
	}
}

// unnamedCopies returns the topics that MirrorMaker writes under the names of their originals.
func unnamedCopies(names []string, maker MirrorMaker) []MirrorMakerCopy {
	return lists.Filter(maker.Copies, func(c MirrorMakerCopy) bool { return !hasNamedCopy(names, c.From, c.Topic) })
}

// hasNamedCopy reports whether some topic's name is that of a copy: with a dot, or with replication.policy.separator.
func hasNamedCopy(names []string, from, topic string) bool {
	return slices.ContainsFunc(names, func(name string) bool {
		return len(name) > len(from)+len(topic) && strings.HasPrefix(name, from) && strings.HasSuffix(name, topic)
	})
}

// doubledTopics returns those of some copies whose originals the job reads in another region. MirrorMaker's name for a cluster need not
// be its region's, so any other region that has the topic may be that cluster.
func (c *Coordinator) doubledTopics(ctx context.Context, j *plan.Plan, copies []MirrorMakerCopy) []MirrorMakerCopy {
	if !j.Needs().Shards || j.Scope.Regional {
		return nil
	}
	return lists.Filter(copies, func(copied MirrorMakerCopy) bool {
		if !slices.ContainsFunc(j.UserSources(), func(in plan.Input) bool { return in.Topic == copied.Topic && in.Unique == nil && !in.Table }) {
			return false
		}
		if from := crdt.RegionID(copied.From); from != c.o.Region && slices.Contains(c.o.Members, from) {
			return true
		}
		return slices.ContainsFunc(c.o.Elsewhere(ctx, []string{copied.Topic}), func(r RegionTopics) bool { return r.Topics[copied.Topic].Partitions > 0 })
	})
}

func countsTwice(c MirrorMakerCopy, region crdt.RegionID) string {
	return fmt.Sprintf("MirrorMaker 2 writes %s's %s to %[2]s of %s (IdentityReplicationPolicy), so those records would count in both regions: "+
		"have it name its copies %[1]s.%[2]s (DefaultReplicationPolicy), or give the source the option unique", c.From, c.Topic, region)
}

// copied returns warnings for a job's author about topics that are copied between regions: a topic that is itself a copy, a
// topic into which MirrorMaker 2 writes another cluster's records, and a topic whose copy can't replace a lost region's log
// because MirrorMaker 2 made it. names are all topics of the region's log.
func copied(j *plan.Plan, names []string, maker MirrorMaker, region crdt.RegionID, members []crdt.RegionID) (out []string) {
	for _, in := range j.UserSources() {
		for _, s := range copiedTopic(in.Topic, names, maker, region, members) {
			if !slices.Contains(out, s) {
				out = append(out, s)
			}
		}
	}
	return out
}

// mirrorMakerRepeats is what MirrorMaker 2 does to records, worded for all warnings. By default it also reads uncommitted records,
// and after a crash it continues from the last offset that it has stored.
const mirrorMakerRepeats = "MirrorMaker 2 repeats records when it is killed, and by default copies aborted ones too"

func copiedTopic(topic string, names []string, maker MirrorMaker, region crdt.RegionID, members []crdt.RegionID) (out []string) {
	from, rest, dotted := strings.Cut(topic, ".")
	switch {
	case dotted && slices.Contains(maker.Copies, MirrorMakerCopy{from, rest}):
		return []string{fmt.Sprintf("topic %s is a copy of %s's %s: %s, and where %s runs this job too they count there as well; name %s "+
			"instead", topic, from, rest, mirrorMakerRepeats, from, rest)}
	case dotted && (slices.Contains(maker.From, from) || crdt.RegionID(from).Validate() == nil && slices.Contains(names, rest)):
		return []string{fmt.Sprintf("topic %s is a copy of %s's %s by its name: a copy may hold records twice, and where %s runs this job too "+
			"they count there as well; name %s instead", topic, from, rest, from, rest)}
	}
	for _, from := range maker.From {
		made, named := slices.Contains(maker.Copies, MirrorMakerCopy{from, topic}), hasNamedCopy(names, from, topic)
		switch {
		case made && !named:
			out = append(out, fmt.Sprintf("MirrorMaker 2 writes %s's %s to %s of %s (IdentityReplicationPolicy), and %s",
				from, topic, topic, region, mirrorMakerRepeats))
		case made && slices.Contains(members, crdt.RegionID(from)):
			out = append(out, fmt.Sprintf("if %s is lost, %s can't go on with its %s: the copy here is MirrorMaker 2's, whose records don't "+
				"tell their place in the origin's log, and %s; have `watershed mirror` copy the topic", from, region, topic, mirrorMakerRepeats))
		case !made && !named && !maker.Whole:
			out = append(out, fmt.Sprintf("MirrorMaker 2 copies topics of %s to %s: if it writes to %s under that name "+
				"(IdentityReplicationPolicy), the records of %s count in both regions", from, region, topic, from))
		}
	}
	return out
}
