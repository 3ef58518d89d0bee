package job

import (
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
)

// Edition names the only defaults that there are. A file may say so.
const Edition = "2027"

// HasEdition reports whether some pins have plan.EditionPin, for Watershed's own packages.
func HasEdition(pins []Pinned) bool { return versionsOf(pins).has(plan.EditionPin) }

// WithEdition returns sorted pins with or without plan.EditionPin, for Watershed's own packages. Announced and BuiltinsAt lack it.
func WithEdition(pins []Pinned, has bool) []Pinned {
	pins = lists.Filter(pins, func(p Pinned) bool { return p.Name != plan.EditionPin })
	if has {
		pins = append(pins, Pinned{plan.EditionPin, 1})
		slices.SortStableFunc(pins, func(a, b Pinned) int { return strings.Compare(a.Name, b.Name) })
	}
	return pins
}

// pinsEdition reports whether the job needs plan.EditionPin to keep its defaults.
func (j *Job) pinsEdition() bool {
	return !j.versions.has(plan.FilePin) && (j.namesEdition || j.versions.has(plan.EditionPin))
}

// readEdition reports whether a file names its edition.
func (p *parser) readEdition(root *yaml.Node) (named bool) {
	n := memberOf(root, "edition")
	if n != nil && n.Value != Edition {
		instead := p.sourceMap.Either("form: rows, from: owner and parallelism: all", "kafka.form = 'rows', kafka.from = 'owner' and parallelism = 'all'")
		p.Fail(n, "no edition, and the options that you need in its place, such as "+instead, "edition %q is not supported", strict.Shorten(n.Value))
	}
	return n != nil
}
