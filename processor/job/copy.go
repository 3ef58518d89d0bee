package job

import (
	"fmt"
	"strings"

	"github.com/zeebo/xxh3"
	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/recordformat"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
)

// CopyingPipe returns the name and the file of the pipe that writes the copy which an input reads.
func CopyingPipe(in *plan.Input) (name string, file []byte) {
	plain := strings.NewReplacer(".", "-", "_", "-").Replace(strings.ToLower(in.CopyOf))
	name = fmt.Sprintf("copy-%.48s-%04x", plain, uint16(xxh3.HashString(in.Topic)))
	return name, fmt.Appendf(nil, "name: %s\ncopy: true\nfrom: {topic: %q, idle_after: %s}\nto: {topic: %q}\n",
		name, in.CopyOf, strict.FormatDuration(tableIdleAfter), in.Topic)
}

// copyingPipe reads the rest of a pipe that has `copy: true`. It reads no record, so it has no format.
func (p *parser) copyingPipe(root *yaml.Node, m map[string]strict.Pair, in plan.Input) {
	p.without(m, "a pipe that copies", "copy: true with from and to only", "process", "keep", "select", "nulls", "side_outputs")
	in.Format = recordformat.JSON
	if n, ok := p.Need(root, m, "the pipe", "from", "such as {topic: customers}"); ok {
		from := p.Fields(n, "from", "topic", "idle_after")
		if n.Kind == yaml.MappingNode {
			p.job.sourcesAt[0], in.Topic = position{n.Line, n.Column}, p.topic(n, from, "from")
			p.duration(&in.IdleAfter, from["idle_after"], "from.idle_after", 1)
		}
	}
	if n, ok := p.Need(root, m, "the pipe", "to", "such as {topic: customers.copy}"); ok {
		p.job.Plan.Pipe.To = p.pipeOutput(n, "to", in.Topic)
	}
	p.job.Plan.Pipe.Copies, p.job.Inputs = true, []plan.Input{in}
}
