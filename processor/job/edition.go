package job

import (
	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
)

// Edition names the only defaults that there are. A file may say so.
const Edition = "2027"

// checkEdition refuses a file that names another one.
func (p *parser) checkEdition(root *yaml.Node) {
	n := memberOf(root, "edition")
	if n != nil && n.Value != Edition {
		instead := p.sourceMap.Either("form: rows, from: owner and parallelism: all", "kafka.form = 'rows', kafka.from = 'owner' and parallelism = 'all'")
		p.Fail(n, "no edition, and the options that you need in its place, such as "+instead, "edition %q is not supported", strict.Shorten(n.Value))
	}
}
