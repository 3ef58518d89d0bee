// Package nexmark is the NEXMark benchmark of an auction site: its events, its queries in Watershed's SQL, and the rows that SQLite
// gives for them. README.md says where a query is reworded.
package nexmark

import (
	"embed"
	"fmt"
	"regexp"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

//go:embed queries/*.sql sqlite/*.sql
var files embed.FS

// Query is one of the queries. Its job and the topic of its rows have its name.
type Query struct {
	Name   string // q0 to q22
	SQL    string // the job
	sqlite string
}

// Queries returns all queries in order.
func Queries() (all []Query) {
	for i := 0; ; i++ {
		name := fmt.Sprint("q", i)
		job, err := files.ReadFile("queries/" + name + ".sql")
		if err != nil {
			return all
		}
		sqlite, _ := files.ReadFile("sqlite/" + name + ".sql") // SQLite refuses an empty query
		all = append(all, Query{name, string(job), string(sqlite)})
	}
}

var declared = regexp.MustCompile(`CREATE (?:SOURCE|TABLE) (\w+)`)

// Topics returns the topics that the query reads.
func (q Query) Topics() []string {
	return lists.Map(declared.FindAllStringSubmatch(q.SQL, -1), func(m []string) string { return m[1] })
}

// Pipe reports whether the query is a pipe, which writes plain records and no versions of rows.
func (q Query) Pipe() bool { return !strings.Contains(q.SQL, "MATERIALIZED VIEW") }

// Sessions reports whether the query's windows are sessions.
func (q Query) Sessions() bool { return strings.Contains(q.SQL, "SESSION(") }
