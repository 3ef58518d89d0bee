package job

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
)

// Sources returns the sources of all stages that are topics, in the order of the file. A crdt.Source's Input is an index into it.
func (j *draft) Sources() (topics []plan.Input) {
	for _, s := range j.Stages() {
		topics = plan.AppendTopics(topics, s.Inputs)
	}
	return topics
}

func (j *draft) readsTopics() bool {
	return slices.ContainsFunc(j.Inputs, func(in plan.Input) bool { return !in.Staged })
}

// feeders returns the stages that this one reads, one for each edge.
func (j *draft) feeders() []*draft {
	return lists.Map(j.Edges, func(e plan.Edge) *draft { return j.chain[e.From] })
}

// addEdge lets an input of the present stage read an earlier one, and returns the scope of that one's rows.
func (p *parser) addEdge(from, input int) (*scope, *columnScope) {
	before := p.job.chain[from]
	p.job.Connect(&before.Stage, input)
	rows := p.graph.rows[from]
	rows.names = slices.Clip(rows.names) // explode adds one
	rows.scope = &scope{what: "the stage " + before.Name, digits: before.readsDigits(), other: &rows}
	return rows.scope, &rows
}

// graphState is what the parser knows of all stages.
type graphState struct {
	entries []strict.Pair // of `stages`
	rows    []columnScope // of the stages that have been read
	topics  int
}

func (g *graphState) names() []string {
	return lists.Map(g.entries, func(e strict.Pair) string { return e.Key.Value })
}

// reads returns the entries that the sources of a stage name.
func (g *graphState) reads(stage *yaml.Node) (numbers []int) {
	sources, names := memberOf(stage, "sources"), g.names()
	if sources == nil {
		return nil
	}
	for _, source := range sources.Content {
		if name := memberOf(source, "stage"); name != nil && slices.Contains(names, name.Value) {
			numbers = append(numbers, slices.Index(names, name.Value))
		}
	}
	return numbers
}

// path returns the names along the shortest way by which one entry reads another, or nil if there is none.
func (g *graphState) path(from, to int) []string {
	names := g.names()
	ways := map[int][]string{from: {names[from]}}
	for queue := []int{from}; len(queue) > 0; queue = queue[1:] {
		for _, next := range g.reads(g.entries[queue[0]].Value) {
			if ways[next] == nil {
				ways[next] = append(slices.Clip(ways[queue[0]]), names[next])
				queue = append(queue, next)
			}
		}
	}
	return ways[to]
}

const earlierExpected = "the name of an earlier stage"

// earlierStage returns the number of the stage that n names, and says what is wrong if the present one can't read that.
func (p *parser) earlierStage(n *yaml.Node, what string) (number int, ok bool) {
	name, ok := p.Text(n, what+".stage", earlierExpected)
	own, names := p.job.Number, p.graph.names()
	expected := "topic: the first stage reads topics"
	if own > 0 {
		expected = "a topic, or an earlier stage: " + strings.Join(names[:own], ", ")
	}
	switch i := slices.Index(names, name); {
	case !ok:
	case i < 0:
		p.Fail(n, expected, "%s: unknown stage %q%s", what, strict.Shorten(name), strict.DidYouMean(name, names))
	case i == own:
		p.Fail(n, expected, "the stage %s reads itself", name)
	case i > own && p.graph.path(i, own) != nil:
		p.Fail(n, expected, "the stages form a cycle: %s reads %s", names[own], strings.Join(p.graph.path(i, own), ", which reads "))
	case i > own:
		p.Fail(n, name+" before "+names[own]+" in stages", "%s reads %s, which comes later", p.stage.what, name)
	case len(p.job.Plan.Edges()) >= plan.MaxEdges-1: // a last join needs one more
		p.Fail(n, chainJobs, "more than %d sources are stages", plan.MaxEdges-1)
	default:
		return i, true
	}
	return 0, false
}

// checkSources checks the sources of a stage against each other, and against those of the earlier stages.
func (p *parser) checkSources() {
	j := p.job
	for i, in := range j.Inputs {
		if in.Staged {
			continue
		}
		p.graph.topics++
		switch at := p.stage.sources[i].node; {
		case p.graph.topics == MaxSources+1:
			p.Fail(at, chainJobs, "more than %d sources are topics", MaxSources)
		case j.IsFed() && !p.stage.joins:
			p.Fail(at, "a stage of its own for the topic, with select or aggregates", "%ssources[%d] is a topic, and only a join can read both a topic and a stage",
				p.stage.prefix, i)
		}
	}
}

// checkGraph follows all stages. Each must go into the job's rows.
func (p *parser) checkGraph(root *yaml.Node) {
	if len(p.Errs) > 0 {
		return
	}
	read := p.graph.reads(root)
	for i, e := range slices.Backward(p.graph.entries) {
		if !slices.Contains(read, i) && !((p.keepsTransactions || p.talliesCaptures) && e.Key.Value == plan.TallyStage) {
			p.Fail(e.Key, "stage: "+e.Key.Value+" in a source of a later stage", "nothing reads the stage %s", e.Key.Value)
		}
		read = append(read, p.graph.reads(e.Value)...)
	}
}
