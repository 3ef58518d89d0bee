// Package pattern finds the matches of a row pattern, as SQL's MATCH_RECOGNIZE does. Jobs and queries share it. It is pure.
//
// A pattern is a regular expression over variables, each of which stands for the rows that satisfy a condition.
//
//	file          has
//	syntax.go     the tree of a pattern ([Node]), and its text
//	program.go    its automaton ([Program])
//	rules.go      the rest of the clause ([Rules]): conditions, the values that they and the measures read, WITHIN, and the skip
//	attempt.go    how the attempt to match from one row takes the next row
//	search.go     the [Search] along the rows of one partition
//	match.go      the [Match] that it tells of, and its values
//
// DESIGN.md gives the reasons.
package pattern
