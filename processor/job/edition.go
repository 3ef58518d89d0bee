package job

import (
	"cmp"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/edition"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	"github.com/watershed-db/watershed/processor/plan"
)

// editionDefault is the value that an option has from some edition on, unless the job's file sets it.
type editionDefault struct {
	since edition.Edition
	path  string // such as emit.sinks.kafka.form: it holds for each item of a list, and only within mappings that the file has
	value string
}

// editionDefaults is all that editions change, the newest edition first. docs/reference/jobs.md has the same table.
// The rows of a released edition never change.
var editionDefaults []editionDefault

// EditionOf returns the edition that a job's pins record, for Watershed's own packages.
func EditionOf(pins []Pinned) edition.Edition { return versionsOf(pins).edition() }

// WithEdition returns sorted pins that record another edition, for Watershed's own packages. A file that names one overrides them.
// Announced and BuiltinsAt record none.
func WithEdition(pins []Pinned, e edition.Edition) []Pinned {
	pins = lists.Filter(pins, func(p Pinned) bool { return p.Name != plan.EditionPin })
	if year := slices.Index(edition.Years, e); year > 0 {
		pins = append(pins, Pinned{plan.EditionPin, uint16(year)})
		slices.SortStableFunc(pins, func(a, b Pinned) int { return strings.Compare(a.Name, b.Name) })
	}
	return pins
}

func (v versions) edition() edition.Edition {
	return edition.Years[min(int(v.of(plan.EditionPin)), len(edition.Years)-1)]
}

// edition returns the edition that the job's file names, or else the one that it has pinned.
func (j *Job) edition() edition.Edition { return cmp.Or(j.namedEdition, j.versions.edition()) }

// readEdition returns the edition that a file names, or "". It writes the defaults of the job's edition into the file's tree.
func (p *parser) readEdition(root *yaml.Node) (named edition.Edition) {
	if n := memberOf(root, "edition"); n != nil {
		named = edition.Edition(n.Value)
		if !slices.Contains(edition.Years, named) {
			p.Fail(n, "2027 or none", "edition is %q", strict.Shorten(n.Value))
		}
	}
	for _, d := range editionDefaults {
		if !cmp.Or(named, p.job.versions.edition()).Before(d.since) {
			setDefault(root, d.path, d.value)
		}
	}
	return named
}

func setDefault(n *yaml.Node, path, value string) {
	name, rest, nested := strings.Cut(path, ".")
	switch member := memberOf(n, name); {
	case n.Kind == yaml.SequenceNode:
		for _, item := range n.Content {
			setDefault(item, path, value)
		}
	case nested && member != nil:
		setDefault(member, rest, value)
	case !nested && member == nil && n.Kind == yaml.MappingNode:
		for _, text := range []string{name, value} {
			n.Content = append(n.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: text, Line: n.Line, Column: n.Column})
		}
	}
}
