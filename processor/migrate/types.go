package migrate

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
)

// ParseTexts writes out what the PostgreSQL sinks of a file without `types` did if its source map had a script.
func ParseTexts(root *yaml.Node, source *sourcemap.Map) {
	if valueOf(root, "types") != nil {
		return
	}
	for _, sink := range itemsOf(valueOf(valueOf(root, "emit"), "sinks")) {
		if table := valueOf(sink, "postgres"); table != nil && isScript(source.Dialect, source.SQL) {
			writeOut(table, "parse_texts", "true")
		}
	}
}

// Types returns what a file without `types` and `reads` has of them in its source map, as earlier releases have written it. Those
// did not note which times have no zone, so all stay instants.
func Types(noted sourcemap.Former) (types plan.Types, reads []string) {
	types = plan.Types{Columns: noted.Columns, Rows: map[string]sqltype.Type{}, Stages: map[string]map[string]sqltype.Type{}, Partial: true}
	for _, name := range noted.Dates {
		types.Rows[name] = sqltype.Of(sqltype.Date)
	}
	for _, name := range noted.Documents {
		types.Rows[name] = sqltype.Of(sqltype.JSON)
	}
	for path, places := range noted.Times {
		stage, value, _ := strings.Cut(path, ".")
		if types.Stages[stage] == nil {
			types.Stages[stage] = map[string]sqltype.Type{}
		}
		types.Stages[stage][value] = sqltype.Type{Kind: sqltype.Timestamptz, Micros: places > 3}
	}
	return types, noted.Reads
}
