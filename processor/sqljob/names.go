package sqljob

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/processor/sql"
	"github.com/watershed-db/watershed/processor/sql/scalar"
)

// This file makes the names of stages and of their fields.

// stemOf returns a name for an expression that the SQL has none for.
func stemOf(e sql.Expr) string {
	switch e := e.(type) {
	case *sql.Ref:
		return plainName(columnOf(e).name)
	case *sql.Call:
		return plainName(e.Name)
	}
	return "value"
}

var (
	oddLetters = regexp.MustCompile(`^[^A-Za-z]+|\W`)
	// reserved has the names that rows, or the expressions of a job file, have a use for.
	reserved = strings.Fields("window_start window_end key revision complete retracted row shard sweep")
)

// plainName returns a name that suits every part of a job file.
func plainName(name string) string {
	name = strings.Trim(oddLetters.ReplaceAllString(name, "_"), "_")
	name = name[:min(len(name), 40)]
	if slices.Contains(reserved, name) || !scalar.IsPlain(name) {
		return strings.TrimSuffix("the_"+name, "_")
	}
	return name
}

// freeName returns a name that is not taken: the stem, or that with a number.
func freeName(stem string, taken []string) string {
	name := stem
	for n := 2; slices.Contains(taken, name); n++ {
		name = stem + "_" + strconv.Itoa(n)
	}
	return name
}
