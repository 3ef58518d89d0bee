package job

import (
	"regexp"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
)

var targetPattern = regexp.MustCompile(`^[A-Za-z0-9._-]{1,63}$`)

// targetName reads the field by which a sink names one of the targets in the nodes' configuration.
func (p *parser) targetName(n *yaml.Node, m map[string]strict.Pair, what string) (string, bool) {
	const expected = "the name of one of the targets in the nodes' configuration"
	v, ok := p.Need(n, m, what, "target", expected)
	if !ok {
		return "", false
	}
	name, ok := p.Text(v, what+".target", expected)
	if ok && !targetPattern.MatchString(name) {
		p.Fail(v, expected, "%s.target is not a name", what) // and is not repeated: it may be an address with a secret
		return "", false
	}
	return name, ok
}

// ownColumns are the columns that tables and files have beside those of the job.
var ownColumns = []string{"window_start", "window_end", "revision", "complete", "retracted", "epoch", "generation"}

// flatColumns returns the key's and the values' columns for a sink that puts them beside its own. It refuses names that clash.
// After an error in the file the columns are not known, and it returns nil.
func (p *parser) flatColumns(n *yaml.Node, what string, more ...string) []RowColumn {
	if len(p.Errs) > 0 || len(p.job.Inputs) == 0 {
		return nil
	}
	columns := slices.Concat(p.job.KeyColumns(), p.job.ValueColumns())
	own := slices.Concat(ownColumns, more)
	for _, c := range columns {
		if slices.Contains(own, c.Name) {
			p.Fail(n, "other names in key, aggregates and derive than "+strings.Join(own, ", "), "%s would have the column %q twice", what, c.Name)
		}
	}
	return columns
}

// Bounds returns the start and end of the row's window as its JSON has them: within the years 1 to 9999.
func (r *Row) Bounds() (start, end time.Time) {
	at := func(ms int64) time.Time { return time.UnixMilli(min(max(ms, firstBound), lastBound)).UTC() }
	return at(r.Start), at(r.End)
}
