package sharing

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/plan"
)

// remasked says why a sink would get the rows that another file has sent there under other keys, or returns "". Flat sinks have no
// such keys in their records.
func remasked(sink sinks.Sink, j, other *plan.Plan) string {
	mine, theirs := j.Last().Public(), other.Last().Public()
	switch {
	case sinks.TraitsOf(sink).Flat != nil, !slices.Equal(j.Last().KeyColumns(), other.Last().KeyColumns()):
		return ""
	case mine.Opaque == theirs.Opaque && slices.Equal(mine.Key, theirs.Key):
		return ""
	case !theirs.Opaque:
		return fmt.Sprintf("has rows with the plain key (%s), and the file gives them opaque ids: name another target, "+
			"or set row_keys to plain, with which sinks and readers get that whole key", strings.Join(theirs.Key, ", "))
	}
	return fmt.Sprintf("has rows with the key (%s) and opaque ids: select the same key columns, or name another target", strings.Join(theirs.Key, ", "))
}

// unquoted says why a sink's consumers would get JSON where they have got strings, although the file does not ask for that.
func unquoted(sink, before sinks.Sink, j, other *plan.Plan) string {
	if j.Outward.JSONColumns != "" || other.Outward.JSONColumns != sinks.JSONAsText || !getsDocuments(sink, j) || getsDocuments(before, other) {
		return ""
	}
	return "has its JSON columns as strings: set the job's json_columns to text to keep that, or to document"
}

// getsDocuments reports whether a sink that is no database gets JSON without quotes.
func getsDocuments(sink sinks.Sink, j *plan.Plan) bool {
	if flat := sinks.TraitsOf(sink).Flat; flat != nil {
		return flat.Documents
	}
	return j.Last().Documents() != nil && !sinks.Named(sink.Kind()).TakesDocuments
}
