package pgwire

import (
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql/query"
)

// onlyInstants names the setting for programs that know one type of times. They get date and timestamp as timestamptz,
// and a date as its midnight.
const onlyInstants = "only_timestamptz"

// hasOnlyInstants reports whether that setting has its effect. Such programs know no zone but UTC.
func (s *settings) hasOnlyInstants() bool {
	return s.now[onlyInstants] == "on" && s.now["TimeZone"] == "UTC"
}

// described returns a query's columns as the client is told of them.
func (s *settings) described(columns []query.Column) []query.Column {
	if !s.hasOnlyInstants() {
		return columns
	}
	return lists.Map(columns, func(c query.Column) query.Column {
		if c.Type.IsTime() {
			c.Type = sqltype.Type{Kind: sqltype.Timestamptz}
		}
		return c
	})
}
