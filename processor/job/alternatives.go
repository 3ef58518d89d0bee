package job

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/processor/expr"
)

// noteAlternatives gathers the names of the fields that an expression takes the first of. That is how a job follows a renamed field.
func (p *parser) noteAlternatives(prog *expr.Program) {
	expr.Tree(prog).Has(func(n *expr.Node) bool {
		if n.Op != expr.Coalesce {
			return false
		}
		var names []string
		for _, arg := range n.Args {
			if fields := arg.Fields(); len(fields) == 1 && len(fields[0].Path) > 0 {
				names = append(names, fields[0].Path[len(fields[0].Path)-1])
			}
		}
		if len(names) > 1 {
			p.alternatives = append(p.alternatives, names)
		}
		return false
	})
}

// settleAlternatives gives the inputs of a stage their Alternatives. It goes by names, since a later stage may have the expression.
func (j *draft) settleAlternatives(groups [][]string) {
	for i := range j.Inputs {
		in := &j.Inputs[i]
		for _, names := range groups {
			var fields []int
			for f, field := range in.Fields {
				if slices.Contains(names, field.Name[strings.LastIndexByte(field.Name, '.')+1:]) {
					fields = append(fields, f)
				}
			}
			if len(fields) > 1 {
				in.Alternatives = append(in.Alternatives, fields)
			}
		}
	}
}
