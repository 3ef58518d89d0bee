package rewrite

import (
	"slices"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/sql"
)

// A SELECT DISTINCT groups by its items. If those are too many for a key, it groups by their digests.

// DistinctKey returns the key of a SELECT DISTINCT. If that consists of digests, it turns the items into aggregates.
// An item that depends only on the row's window is no part of a stage's key, and stays as it is.
func DistinctKey(at sql.Node, items []sql.Item, ofWindow func(sql.Expr) bool) []sql.Expr {
	var all, key, values []sql.Expr
	for _, item := range items {
		all = append(all, item.Expr)
		if ofWindow(item.Expr) {
			key = append(key, item.Expr)
		} else if !has(values, item.Expr) {
			values = append(values, item.Expr)
		}
	}
	if len(values) <= job.MaxKeyParts {
		return all
	}
	for i, item := range items {
		if has(values, item.Expr) {
			items[i].Expr = sql.Fill(item.Expr, "any_value($1)", item.Expr)
		}
	}
	for some := range slices.Chunk(values, valuesInDigest) {
		key = append(key, Digest(at, some))
	}
	return key
}

const valuesInDigest = job.MaxKeyParts / 2

// Digest returns a short text that differs if any of some values does.
func Digest(at sql.Node, values []sql.Expr) sql.Expr {
	whole := &sql.Call{Pos: at.Place(), Name: "concat"}
	if len(values) > valuesInDigest {
		half := len(values) / 2
		whole.Args = []sql.Expr{Digest(at, values[:half]), Digest(at, values[half:])}
		return sql.Fill(at, "sha256($1)", whole)
	}
	for _, value := range values {
		whole.Args = append(whole.Args, sql.Fill(at, "coalesce(length($1::text)::text || ':' || $1::text, '-')", value))
	}
	return sql.Fill(at, "sha256($1)", whole)
}

// distinctAfter returns the rows of a SELECT DISTINCT, with that in a query of its own.
func distinctAfter(q Rows) Rows {
	q.Distinct = false
	out := q.Selecting(q.Columns)
	out.Distinct = true
	return out
}
