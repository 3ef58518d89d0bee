package random

import (
	"context"
	"fmt"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// check judges the job's queries and sinks, once the logs have ended.
func (j *job) check(ctx context.Context) (right bool) {
	c := j.stage.Cluster
	if !j.regional {
		return j.checkIn(ctx, c.DataRegions(), cluster.Names(c.LogRegions()))
	}
	return lists.All(c.DataRegions(), func(r *cluster.Region) bool { return j.checkIn(ctx, []*cluster.Region{r}, []string{r.Name}) })
}

// checkIn judges some regions, whose rows come from the logs of some origins.
func (j *job) checkIn(ctx context.Context, regions []*cluster.Region, origins []string) (right bool) {
	var want, queried []row
	if !j.stage.Eventually(ctx, verdict.Switches, "the expected rows of "+j.name, func(ctx context.Context) (err error) {
		want, err = j.expected(ctx, j.spec, origins)
		queried = want
		if err == nil && j.freeze > 0 {
			queried, err = j.expected(ctx, j.asStored(), origins)
		}
		return err
	}) {
		return false
	}
	if j.writer == nil {
		if err := j.judgeBeats(j.workload.inputs.beatsIn(j.inputs, origins), want); err != nil {
			j.stage.Verdicts.Violated(verdict.Accounts, fmt.Sprintf("in the rows of %s, %v", j.name, err))
		}
	}
	for _, r := range regions {
		if !outlet.SettleJob(ctx, j.stage, verdict.Answers, j.name, fmt.Sprintf("the rows of %s in %s", j.name, r.Name), func(ctx context.Context) (int, error) {
			return len(queried), j.compareQuery(ctx, r, queried)
		}) {
			return false
		}
	}
	what := fmt.Sprintf("the %s topic of %s", j.form, j.name)
	var settled sinks
	right = outlet.SettleJob(ctx, j.stage, verdict.Output, j.name, what, func(ctx context.Context) (_ int, err error) {
		settled, err = j.readSinks(ctx, origins)
		if err != nil {
			return 0, err
		}
		return settled.records(), settled.judge(cluster.Names(regions), want)
	})
	right = right && j.checkOrder(settled, origins) && j.checkFolder(ctx, want) && lists.All(j.groups, func(g *group) bool { return g.check(ctx, want) })
	if !right {
		sinks, _ := j.readSinks(ctx, origins) // as much as can be read
		for region, records := range sinks.topics {
			lines := lists.Map(append(records, sinks.corrections[region]...), func(r record) string { return r.String() + "\n" })
			_ = j.stage.Keep(fmt.Sprintf("%s-in-%s.txt", j.sinkTopic(), region), []byte(strings.Join(lines, ""))) // a verdict stands without it
		}
	}
	return right
}

// checkFolder judges the shared target, which each owner in turn has written.
func (j *job) checkFolder(ctx context.Context, want []row) (right bool) {
	return !j.shared || j.folder.Settle(ctx, j.stage, verdict.Output, j.name, "the folder of "+j.name, func(ctx context.Context) (int, error) {
		contents, err := j.folder.Read(ctx)
		if err != nil {
			return 0, err
		}
		return len(contents.Versions), j.judgeFolder(contents, want)
	})
}

func (s *spec) judgeFolder(contents outlet.Contents, want []row) error {
	if len(contents.Flaws) > 0 {
		return stream.Violates(verdict.Output, contents.Flaws[0], contents.Flaws[1:]...)
	}
	var got []row
	for _, v := range versions.ByOneRule(outlet.Plain(contents.Versions)) {
		r, err := s.parseRow([]byte(v.Text))
		if err != nil {
			return stream.Violates(verdict.Output, err.Error())
		}
		got = append(got, r)
	}
	return compare(got, want)
}

func (j *job) compareQuery(ctx context.Context, in *cluster.Region, want []row) error {
	printed, err := j.stage.Cluster.Command(ctx, in.Nodes.Endpoints(), "query", j.name, "--region", in.Name, "--output", "jsonl")
	if err != nil {
		return err
	}
	got, err := j.parseRows(printed)
	if err != nil {
		return stream.Violates(verdict.Answers, err.Error())
	}
	return compare(got, want)
}

// readSinks returns what the topics of some regions hold now.
func (j *job) readSinks(ctx context.Context, regions []string) (sinks, error) {
	s := sinks{spec: j.spec, topics: map[string][]record{}, corrections: map[string][]record{}, faults: j.stage.Journal.Faults(),
		waits: !j.partial && !j.partialByDefault, unchangedUntil: j.unchangedUntil(), grace: j.stage.Grace}
	if j.needsPrices() {
		s.truncates = j.workload.inputs.truncates()
	}
	topics := j.sinkTopics()
	for _, region := range regions {
		if err := topics[region].CatchUp(ctx); err != nil {
			return s, err
		}
		for _, r := range topics[region].Records() {
			parsed, err := j.parseRecord(r)
			if err != nil {
				return s, stream.Violates(verdict.Output, err.Error(), r.String())
			}
			s.topics[region] = append(s.topics[region], parsed)
		}
	}
	return s, j.readCorrections(ctx, s.corrections)
}

// readCorrections adds the corrections that were rejected, by region.
func (j *job) readCorrections(ctx context.Context, into map[string][]record) error {
	if err := j.workload.rejected.CatchUp(ctx); err != nil {
		return err
	}
	for _, r := range j.workload.rejected.Records() {
		if r.Headers["topic"] != j.sinkTopic() {
			continue
		}
		correction, err := j.parseCorrection(r)
		if err != nil {
			return stream.Violates(verdict.Output, err.Error(), r.String())
		}
		into[r.Region] = append(into[r.Region], correction)
	}
	return nil
}
