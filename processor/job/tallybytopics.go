package job

import (
	"fmt"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/lists"
)

// tallyByTopics is the tally whose state a job of 0.7.0 has. It has one row, for the tables that the topics are named after.
func tallyByTopics(tables []*yaml.Node) tallyForm {
	ofJob := strings.ReplaceAll(strings.Join(lists.Map(tables, isCollection), " || "), "'", "''")
	return tallyForm{announces: ofJob, weights: func(idField string) (id, hash string) {
		id = fmt.Sprintf(`int(split(%s, ":", 0))`, idField)
		return id, hashOf(id)
	}}
}

// fieldsOfTallyByTopics are read by the tables of such a job. Its meaning has their types, if a table has a schema.
var fieldsOfTallyByTopics = []string{"$envelope.source.sequence", "$envelope.source.lsn", "$envelope.transaction.total_order"}

// isCollection returns the condition by which the end of a transaction names a table. Its topic is PREFIX.SCHEMA.TABLE, or ends with TABLE.
func isCollection(table *yaml.Node) string {
	parts := strings.Split(textOf(table, "topic"), ".")
	if len(parts) < 3 {
		return "data_collections.data_collection endsWith " + strconv.Quote("."+parts[len(parts)-1])
	}
	return "data_collections.data_collection == " + strconv.Quote(strings.Join(parts[len(parts)-2:], "."))
}
