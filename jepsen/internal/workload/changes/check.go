package changes

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/outlet"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/oracle"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func (j *job) check(ctx context.Context) (right bool) {
	s, name := j.stage, j.shape.job()
	defer j.keep()
	if !j.lineage.Await(ctx, s, name) || !s.Eventually(ctx, verdict.Drain, name+" is to be changed", j.finish) {
		return false
	}
	agreed, ok := tables.Agree(ctx, s, "the cutovers of "+name, j.readModel)
	if !ok || !j.input.end(ctx) {
		return false
	}
	m := agreed[name]
	j.calls = append(j.calls, "it ends as "+m.String())
	for source, end := range j.input.Ends() {
		if err := m.checkCutovers(stream.Record{Region: source.Region, Partition: source.Partition, Offset: end - 1}); err != nil {
			s.Verdicts.Violated(verdict.Switches, fmt.Sprintf("%s: %v", name, err), m.String())
			return false
		}
	}
	want, err := m.rows(j.input.Records())
	if err != nil {
		s.Verdicts.Undecided(verdict.Switches, fmt.Sprintf("the rows of %s are not known: %v", name, err))
		return false
	}
	settle := func(p verdict.Promise, what string, judge func(context.Context, tables.Caller, []row) error) bool {
		return lists.All(j.callers, func(c tables.Caller) bool {
			return outlet.SettleJob(ctx, s, p, name, fmt.Sprintf("%s of %s in %s", what, name, c.Place), func(ctx context.Context) (int, error) {
				return len(want), judge(ctx, c, want)
			})
		})
	}
	return settle(verdict.Switches, "the rows", j.judgeQuery) && settle(verdict.Output, "the sink", j.judgeSink)
}

// keep saves what helps to understand a violation.
func (j *job) keep() {
	text := func(t *stream.Topic) []string { return lists.Map(t.Records(), stream.Record.String) }
	for name, lines := range map[string][]string{"calls": j.calls, "input": text(j.input.Topic), "sink": text(j.sink)} {
		_ = j.stage.Keep(j.shape.job()+"-"+name+".txt", []byte(strings.Join(lines, "\n")+"\n")) // a verdict stands without it
	}
}

var addedField = regexp.MustCompile(`\bf\d+\b`)

// readModel returns the job's model by the job's name, once no switch is being decided.
func (j *job) readModel(ctx context.Context, c *client.Client) (map[string]model, error) {
	shown, serving, err := j.show(ctx, c, j.shape.job())
	if err != nil {
		return nil, err
	}
	if shown.GetLineage().GetHeld() {
		return nil, errors.New("the job is held")
	}
	m := model{shape: j.shape, serving: serving, additions: map[string]cutover{}}
	for _, a := range shown.GetAdditions() {
		name := addedField.FindString(a.GetWhat())
		if name == "" {
			return nil, fmt.Errorf("%s counts only from a cutover, although it follows from the state", a.GetWhat())
		}
		m.additions[name] = cutoverOf(a.GetCutover())
	}
	for _, at := range shown.GetLineage().GetCutovers() {
		next := successor{from: cutoverOf(at.GetOffsets())}
		if at.GetGeneration() != "" { // one that was deleted must have had no records
			_, next.version, err = j.show(ctx, c, at.GetGeneration())
			if err != nil {
				return nil, err
			}
		}
		m.successors = append(m.successors, next)
	}
	return map[string]model{j.shape.job(): m}, nil
}

func cutoverOf(points []*watershedv1.SourcePoint) cutover {
	c := cutover{}
	for _, p := range points {
		c[oracle.Source{Region: p.GetRegion(), Partition: int(p.GetPartition())}] = p.GetOffset()
	}
	return c
}

func (j *job) judgeQuery(ctx context.Context, c tables.Caller, want []row) error {
	a, err := stream.Scan(ctx, c.Client, &watershedv1.Selection{Job: j.shape.job()})
	if err != nil {
		return err
	}
	got := make([]row, len(a.Rows))
	for i, r := range a.Rows {
		if got[i], err = parseRow([]byte(r.Line)); err != nil {
			return stream.Violates(verdict.Switches, err.Error())
		}
	}
	return compare(got, want)
}

func (j *job) judgeSink(ctx context.Context, c tables.Caller, want []row) error {
	if err := j.sink.CatchUp(ctx); err != nil {
		return err
	}
	got, err := j.shape.consume(lists.Filter(j.sink.Records(), func(r stream.Record) bool { return r.Region == c.Place }))
	if err != nil {
		return stream.Violates(verdict.Output, err.Error())
	}
	if j.shape == stateless && (j.excluded || outlet.CostsOf(j.stage).Rewound) {
		want = withAppended(want, got)
	}
	return compare(got, want)
}
