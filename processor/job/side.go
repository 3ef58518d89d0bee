package job

import (
	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/processor/plan"
)

func (p *parser) sideOutputs(n *yaml.Node) {
	m := p.Fields(n, "side_outputs", "filtered", "late", "implausible", "invalid")
	topic := func(name string) string {
		s, what := m[name], "side_outputs."+name
		if !s.Given() {
			return ""
		}
		return p.writtenTopic(s.Value, p.Fields(s.Value, what, "topic"), what)
	}
	p.job.Plan.SideOutputs = plan.SideOutputs{Filtered: topic("filtered"), Late: topic("late"), Implausible: topic("implausible"), Invalid: topic("invalid")}
}
