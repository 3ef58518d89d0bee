package coordinator

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/internal/written"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// describeWithin bounds one look at the log.
const describeWithin = 5 * time.Second

// topics is the log's last answer about topics.
type topics struct {
	mu     sync.Mutex
	known  map[string]log.Topic
	looked time.Time
	// counted is when expireIfGrown has last asked.
	counted time.Time
	// missing has when each wanted topic was last found not to exist, in Unix milliseconds.
	missing map[string]int64
}

// missingSince reports whether a topic is known to have been created after a time.
func (t *topics) missingSince(name string, time int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.missing[name] >= time
}

func (t *topics) clear() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.known, t.looked = nil, time.Time{}
}

// describe returns what the log tells about the wanted topics. It asks at most once in every, except for topics that it has not
// asked about before.
func (t *topics) describe(ctx context.Context, logs Logs, wanted []string, every time.Duration) (map[string]log.Topic, bool, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	asked := !slices.ContainsFunc(wanted, func(name string) bool { _, ok := t.known[name]; return !ok })
	if asked && time.Since(t.looked) < every {
		return t.known, false, nil
	}
	ctx, cancel := context.WithTimeout(ctx, describeWithin)
	defer cancel()
	found, err := logs.Describe(ctx, wanted...)
	if err != nil {
		return nil, false, err
	}
	t.looked, t.known = time.Now(), map[string]log.Topic{}
	missing := map[string]int64{}
	for _, name := range wanted {
		t.known[name] = found[name]
		missing[name] = t.missing[name]
		if notFound(found[name]) {
			missing[name] = t.looked.UnixMilli()
		}
	}
	t.missing = missing
	return t.known, true, nil
}

// decide records the first points of own sources that have none yet, after a new job or new partitions.
func (c *Coordinator) decide(ctx context.Context, reg *catalog.Catalog) {
	jobs, wanted := map[crdt.GenerationID]*shard.Generation{}, map[string]bool{}
	var plans []*plan.Plan
	for _, e := range reg.Jobs() {
		g := c.o.Shards.State(0).Generation(e.Generation)
		if g == nil {
			continue // at the next look
		}
		if !c.mayRead(g) {
			continue
		}
		jobs[e.Generation] = g
		plans = append(plans, g.Plan)
		for _, topic := range topicsOf(g.Plan) {
			wanted[topic] = true
		}
	}
	if len(wanted) == 0 {
		return
	}
	c.tickForNewJobs(ctx, reg)
	c.topics.expireIfGrown(ctx, c.o.Logs, c.o.Tick)
	known, fresh, err := c.topics.describe(ctx, c.o.Logs, lists.SortedKeys(wanted), c.lookEvery())
	if ctx.Err() != nil {
		return
	}
	if c.warnings.setDescribeError(err); err != nil {
		c.warnings.warn(crdt.GenerationID{}, "the log did not describe its topics; retrying", "error", err)
		return
	}
	if fresh {
		c.remote.update(c.remoteTopics(plans, known, func(topics []string) []RegionTopics { return c.o.Elsewhere(ctx, topics) }))
		c.remote.await(plans, known, time.Now())
	}
	var read []catalog.Decided // by any job: one source of each topic and id
	seen, begun := map[[2]string]bool{}, map[crdt.GenerationID]bool{}
	for id := range jobs {
		for _, d := range liveSources(reg, id) {
			if begun[id] = true; !seen[[2]string{d.Source.Topic, d.TopicID}] {
				seen[[2]string{d.Source.Topic, d.TopicID}], read = true, append(read, d)
			}
		}
	}
	again := c.decidedMore // a copy takes its first points from its original, once the catalog has those
	c.decidedMore = false
	for id, g := range jobs {
		j := g.Plan
		if !fresh && begun[id] && !again {
			continue // a new job does not wait for the next look, new partitions do
		}
		if why, waits := c.needsKafka(j); why != "" { // it was applied in another region
			c.warnings.set(id, []string{why + ", so " + waits})
		} else {
			c.warnings.set(id, slices.Concat(problems(j, known, c.remote.latest, read, c.o.Region), tooFewPartitions(j, known, c.o.Shards.Shards(), c.o.Region),
				c.tendCopies(ctx, g, known), c.chainWarnings(g), c.clockWarnings(g)))
		}
		if err := c.decideJob(ctx, reg, g, known, read); err != nil && ctx.Err() == nil {
			c.warnings.add(id, fmt.Sprintf("the first offsets of job %s in %s are not decided; trying again: %v", j.Name, c.o.Region, err))
			c.topics.clear()
		}
	}
}

// problems returns warnings about what keeps a job's topics from being read, and about what its author should know.
func problems(j *plan.Plan, known map[string]log.Topic, remote map[string]bool, decided []catalog.Decided, region crdt.RegionID) []string {
	inputs := localInputs(j, remote)
	if !j.Needs().Shards {
		if len(inputs) == 0 {
			return nil
		}
		return pipeProblems(j, known, decided, region)
	}
	var out []string
	tell := func(format string, args ...any) {
		if s := fmt.Sprintf(format, args...); !slices.Contains(out, s) {
			out = append(out, s)
		}
	}
	for _, in := range inputs {
		t, ok := known[in.Topic]
		switch {
		case unusable(t, region) != "":
			tell("%s", unusable(t, region))
		case t.Refused != nil && t.Partitions == 0:
			tell("topic %s can't be looked at in %s (%s): no window closes until this region may describe and read it", in.Topic, region, t.Refused)
		case t.Refused != nil:
			tell("%s", unknownSettings(in.Topic, t, region, "its compaction, its retention and its limits on timestamps are not checked"))
		case (in.OfCapture() || written.IsTopic(in.Topic)) && t.Partitions == 0: // its writer creates it, or says why not
		case !ok || t.Partitions == 0:
			tell("topic %s does not exist in %s: no window closes until it does", cmp.Or(missingOriginal(&in, known), in.Topic), region)
		case t.Compacted:
			tell("%s: no window closes until it is not", compacted(&in, region))
		case replaced(in.Topic, t, decided):
			tell("topic %s was deleted and made again in %s, or is of another cluster than before: its sources cannot go on", in.Topic, region)
		case in.CopyOf == "" && in.MaxFuture != plan.NoMaxFuture && !t.LogAppendTime && t.MaxTimestampAhead == crdt.MaxTime:
			tell("topic %s has neither LogAppendTime nor a bound on producers' timestamps: max_future trusts its producers",
				in.Topic)
		}
	}
	return append(out, unwritable(j, known, region)...)
}

// liveSources returns the decided sources whose logs are still read. Sealed ones have gone on as another incarnation.
func liveSources(reg *catalog.Catalog, id crdt.GenerationID) []catalog.Decided {
	return slices.DeleteFunc(slices.Clone(reg.Decided(id)), func(d catalog.Decided) bool {
		return reg.Seal(catalog.LogOf(d.Source)) != nil
	})
}

// replaced reports whether a topic is not the one for which first points were decided: it was deleted and created again, or
// the region now uses another cluster. Its sources stop when they are read, and no new ones may begin, not even for other
// jobs.
func replaced(name string, t log.Topic, decided []catalog.Decided) bool {
	return slices.ContainsFunc(decided, func(d catalog.Decided) bool {
		return d.Source.Topic == name && d.TopicID != "" && topicID(t) != "" && d.TopicID != topicID(t)
	})
}

// decideJob decides the first points of a job's sources that have none: see firstOffsets. While any of the job's
// local topics can't be read it decides nothing, since the region's sources would be declared without that topic. A sealed log is an
// exception: its source is declared already, and continues. read has a decided source of each topic and id that is still read.
func (c *Coordinator) decideJob(ctx context.Context, reg *catalog.Catalog, g *shard.Generation,
	known map[string]log.Topic, read []catalog.Decided,
) error {
	id, j := g.ID, g.Plan
	inputs := localInputs(j, c.remote.confirmed)
	if len(inputs) == 0 {
		c.decideNoSources(ctx, reg, g)
		return nil
	}
	decided, whole := liveSources(reg, id), true
	var missing []crdt.Source
	for _, in := range inputs {
		t := known[in.Topic]
		t.Compacted = t.Compacted && !copies(j)
		whole = whole && t.Partitions > 0 && !t.Compacted && !replaced(in.Topic, t, read)
		for p := range t.Partitions {
			s := crdt.Source{Input: uint16(in.Index), Region: c.o.Region, Topic: in.Topic, Partition: p}
			s.Incarnation = reg.Current(s)
			if !isDecided(decided, s) && !t.Compacted {
				missing = append(missing, s)
			}
		}
	}
	missing = slices.DeleteFunc(missing, func(s crdt.Source) bool { return !whole && sealBefore(reg, id, s) == nil })
	missing = c.decideBorrowed(ctx, reg, g, known, missing)
	copied, missing, err := c.decideCopy(ctx, reg, g, known, missing)
	if err != nil {
		return err
	}
	first, err := c.decideInLogs(ctx, reg, g, known, missing)
	if errors.Is(err, errNoReports) {
		c.topics.clear()
		return nil
	}
	if err != nil {
		return err
	}
	lost, err := c.lostRows(ctx, reg, g, known, first)
	if c.warnings.setLostRows(id, lost); lost != "" {
		c.warnings.add(id, lost)
	}
	if first = append(first, copied...); err != nil || lost != "" || len(first) == 0 {
		return err
	}
	slices.SortFunc(first, func(a, b catalog.Decided) int { return crdt.CompareSources(a.Source, b.Source) })
	if c.propose(ctx, 0, &shard.SourcesDecided{Generation: id, Sources: first}) && len(decided) > 0 {
		c.decidedMore = true
	}
	return nil
}

// decideInLogs returns the first points of sources that begin with what their logs hold.
func (c *Coordinator) decideInLogs(ctx context.Context, reg *catalog.Catalog, g *shard.Generation, known map[string]log.Topic, missing []crdt.Source,
) (decided []catalog.Decided, err error) {
	if len(missing) == 0 {
		return nil, nil
	}
	id, j, names := g.ID, g.Plan, map[string]bool{}
	for _, s := range missing {
		names[s.Topic] = true
	}
	ask, cancel := context.WithTimeout(ctx, describeWithin)
	defer cancel()
	spans, err := c.o.Logs.Spans(ask, lists.SortedKeys(names)...)
	if err != nil {
		return nil, err
	}
	first, err := c.firstOffsets(ask, j, reg.Generation(id), missing, spans)
	if err != nil {
		return nil, err
	}
	for _, s := range missing {
		if d, ok := begin(reg, id, s, known[s.Topic], spans[partitionOf(s)].Start, first[s]); ok {
			decided = append(decided, d)
		} else {
			c.warnings.warn(id, "a log was sealed without this region, and still holds what was taken: say by `watershed source seal --from` "+
				"where it goes on", "source", s)
		}
	}
	if decided, err = c.withForgotten(ask, g, decided); err != nil || len(decided) == 0 {
		return nil, err
	}
	return decided, c.recordLost(ask, g, decided, spans)
}

// sealBefore returns the seal after which a source's log continues. It returns nil if there is none, or if the generation has
// not read the log before the seal: a newer job begins like any other.
func sealBefore(reg *catalog.Catalog, id crdt.GenerationID, s crdt.Source) *catalog.Seal {
	if s.Incarnation == 0 {
		return nil
	}
	s.Incarnation--
	if seal := reg.Seal(catalog.LogOf(s)); seal != nil {
		if _, read := seal.End(id, s); read {
			return seal
		}
	}
	return nil
}

// begin decides the first point of a source in the current topic, whose partition begins at start. Unless it continues a sealed
// log, that is offset. If ok is false, an operator has to decide.
func begin(reg *catalog.Catalog, id crdt.GenerationID, s crdt.Source, t log.Topic, start, offset int64) (d catalog.Decided, ok bool) {
	seal := sealBefore(reg, id, s)
	if seal == nil {
		return catalog.Decided{SourcePoint: crdt.SourcePoint{Source: s, Point: crdt.FirstPoint(s, offset)}, TopicID: topicID(t)}, true
	}
	first, ok := seal.Begins(start, slices.ContainsFunc(reg.Decided(id), func(d catalog.Decided) bool {
		return catalog.LogOf(d.Source) == seal.Log && replaced(s.Topic, t, []catalog.Decided{d})
	}))
	d = catalog.Decided{SourcePoint: seal.Begin(id, s, first), TopicID: seal.TopicID}
	if seal.First == catalog.Undecided {
		d.TopicID = topicID(t)
	}
	return d, ok
}

// Check checks the topics of a job that is about to be applied. It fails if one of them can never be a source. Otherwise it
// returns warnings for the job's author, also if the region's log does not answer. before will be applied first.
func (c *Coordinator) Check(ctx context.Context, j *plan.Plan, before ...*plan.Plan) (warnings []string, err error) {
	if err := checkClockOutput(j, c.o.Shards.State(0).Generations()); err != nil {
		return nil, err
	}
	if err := checkVersions(c.o.Shards.State(0), j, before...); err != nil {
		return nil, err
	}
	here := j.Scope.RunsIn(c.o.Region)
	if why, _ := c.needsKafka(j); why != "" && here {
		return nil, errors.New(why)
	}
	if name := c.readOnlyLog(); name != "" && here && j.ReadsClock() {
		return nil, fmt.Errorf("now() needs Kafka for topic %s, and the log of %s is %s: use a ttl, or compare with now() in queries", plan.ClockTopic, c.o.Region, name)
	}
	if !j.Needs().Shards {
		if way := cycle(j, withPipes(pipesOf(c.o.Shards.State(0)), before)); way != nil {
			return nil, fmt.Errorf("the pipe (topic-to-topic job) would form a cycle: its rows would return to topic %s through the pipes %s. Choose another sink topic", j.Sources()[0].Topic, strings.Join(way, ", "))
		}
	}
	if why := j.Review.Loop; why != "" {
		if _, runs := c.catalog().Serving(j.Name); !runs { // a running job gets a warning instead
			return nil, errors.New(why)
		}
	}
	ofWritten, err := c.checkWritten(ctx, j)
	if err != nil {
		return nil, err
	}
	ofCaptures, err := c.checkCaptures(ctx, j, before)
	if err != nil {
		return nil, err
	}
	if !here {
		return []string{fmt.Sprintf("its topics and targets were not checked, since it runs in %s and not in %s", j.Scope.Where(), c.o.Region)}, nil
	}
	warnings, err = c.checkInLog(ctx, j, before)
	return slices.Concat(warnings, ofCaptures, ofWritten), err
}

// checkInLog is the part of Check that asks the logs.
func (c *Coordinator) checkInLog(parent context.Context, j *plan.Plan, before []*plan.Plan) (warnings []string, err error) {
	ctx, cancel := context.WithTimeout(parent, describeWithin)
	defer cancel()
	known, err := c.o.Logs.Describe(ctx, topicsOf(j)...)
	if err != nil {
		return []string{fmt.Sprintf("the log of %s does not answer, so its topics were not checked: %v", c.o.Region, err)}, nil
	}
	for _, in := range j.Sources() {
		if known[in.Topic].Compacted && !copies(j) {
			return nil, errors.New(compacted(&in, c.o.Region))
		}
		if why := unusable(known[in.Topic], c.o.Region); why != "" {
			return nil, errors.New(why)
		}
		if _, runs := c.catalog().Serving(j.Name); !runs {
			if _, err := c.groupOffsets(ctx, &in); err != nil {
				return nil, err
			}
		}
	}
	if err := c.checkCopyTopics(j, known); err != nil {
		return nil, err
	}
	if c.o.Clusters != nil {
		if err := c.o.Clusters.CheckClusters(ctx); err != nil {
			return nil, err
		}
	}
	ofCopies, err := c.checkCopies(ctx, j)
	if err != nil {
		return nil, err
	}
	writers := c.writersFor(j, before...)
	warnings = slices.Concat(warnings, writers.formWarnings(j), writers.duplicateWarnings(j))
	warnings = slices.Concat(warnings, tooFewPartitions(j, known, c.o.Shards.Shards(), c.o.Region))
	warnings = slices.Concat(c.topicWarnings(ctx, j, known), ofCopies, warnings)
	unkept, err := c.checkDeadLetters(parent, j)
	return append(warnings, unkept...), err
}

// topicWarnings tells a job's author about its topics in all regions. known has those of this one.
func (c *Coordinator) topicWarnings(ctx context.Context, j *plan.Plan, known map[string]log.Topic) []string {
	others := lists.Filter(c.o.Elsewhere(ctx, append(topicsOf(j), sinks.RejectedTopic)), func(r RegionTopics) bool { return j.Scope.RunsIn(r.Region) })
	remote := c.remoteTopics([]*plan.Plan{j}, known, func([]string) []RegionTopics { return others })
	all := append([]RegionTopics{{Region: c.o.Region, Topics: known, Archived: c.o.Archived}}, others...)
	serving, runs := c.catalog().Serving(j.Name)
	var told []string
	if g := c.o.Shards.State(0).Generation(serving.Generation); g != nil {
		told = topicsOf(g.Plan)
	}
	warnings := slices.Concat(problems(j, withCopies(j, known), remote, nil, c.o.Region), regionNotes(j, all, remote, told), deadLettersElsewhere(j, others))
	if !runs {
		warnings = append(warnings, retentionNote(j, all)...)
	}
	return warnings
}

// isDecided reports whether a list, in the order of its sources, has the first point of s.
func isDecided(list []catalog.Decided, s crdt.Source) bool {
	_, found := slices.BinarySearchFunc(list, s, func(d catalog.Decided, s crdt.Source) int { return crdt.CompareSources(d.Source, s) })
	return found
}
