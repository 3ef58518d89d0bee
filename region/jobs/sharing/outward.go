package sharing

import (
	"fmt"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/sourcemap"
)

// KeepOutward returns a job's file, with the options written out by which the sinks that it shares with the running generation keep their
// keys and the quotes around their JSON. It is for a replay whose user has given no file to set them in.
func KeepOutward(file []byte, running *plan.Plan) ([]byte, error) {
	j, err := job.LoadJob(running.Name, file)
	if err == nil {
		j, err = job.KeepTopics(running.Name, j, running)
	}
	if err != nil { // the check of the file says why
		return file, nil
	}
	var keepsKeys, keepsQuotes bool
	for _, sink := range j.Emit.Sinks {
		for _, before := range running.Emit.Sinks {
			if sink.Kind() == before.Kind() && sink.Target() == before.Target() {
				keepsKeys = keepsKeys || (running.Outward.PlainKeys && !j.Outward.PlainKeys && remasked(sink, j, running) != "")
				keepsQuotes = keepsQuotes || unquoted(sink, before, j, running) != ""
			}
		}
	}
	if !keepsKeys && !keepsQuotes {
		return file, nil
	}
	var document yaml.Node
	if err := yaml.Unmarshal(sourcemap.Strip(file), &document); err != nil {
		return nil, err
	}
	root := document.Content[0]
	writeOut := func(name, value string) {
		root.Content = append(root.Content, &yaml.Node{Kind: yaml.ScalarNode, Value: name}, &yaml.Node{Kind: yaml.ScalarNode, Value: value})
	}
	if keepsKeys {
		writeOut("row_keys", "plain")
	}
	if keepsQuotes {
		writeOut("json_columns", sinks.JSONAsText)
	}
	return sourcemap.Of(file).Rewritten(root, job.MaxFileBytes)
}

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
