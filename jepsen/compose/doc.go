// Package compose tests that the operators of SQL compose. It puts each over every other, two and three deep, and runs the text as a
// query, as one view, as two views of a file, and statement by statement, in two time zones. The rows must be those of a real
// PostgreSQL, or docs/reference/sql-limits.md must list the error.
//
//	go test ./jepsen/compose -v -run Compose                           # a sample, and a list of its rejections
//	go test ./jepsen/compose -run 'Compose/^tumble,\w*join$' -every 1  # all joins over tumbling windows
//	WATERSHED_LONG=1 go test ./jepsen/compose                          # all combinations
//
// To cover another form of SQL, add it to operators.
package compose
