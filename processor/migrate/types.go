package migrate

import (
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
)

// Noted is what earlier releases have noted in a file's source map, and a file now says itself.
type Noted struct {
	Types       plan.Types
	Reads       []string
	CopiesViews bool
}

// FromSourceMap returns what a file without `types` has in its source map, which may be nil, and writes out the options that follow from
// that. For any other file it returns nothing.
func FromSourceMap(root *yaml.Node, source *sourcemap.Map) Noted {
	if source == nil || valueOf(root, "types") != nil {
		return Noted{}
	}
	keepParsingTexts(root, source)
	return Noted{Types: typesOf(source.Former), Reads: source.Reads, CopiesViews: source.Reads != nil && source.Parts != nil}
}

// documentsInKeys is the first version of the translation whose sinks took the JSON in keys as documents.
const documentsInKeys = "8"

// typesOf returns the types that a release has noted. None noted which times have no zone, so all stay instants.
func typesOf(noted sourcemap.Former) plan.Types {
	types := plan.Types{Columns: noted.Columns, Rows: map[string]sqltype.Type{}, Stages: map[string]map[string]sqltype.Type{}, Partial: true}
	types.TextKeys = noted.Version < documentsInKeys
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
	return types
}
