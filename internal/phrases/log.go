package phrases

import (
	"fmt"
	"regexp"
	"runtime"
)

// Logger is what a log line's text depends on.
type Logger interface{ IsDebug() bool }

const logNote = "details withheld: see watershed job show, or set log.level to debug"

// ForLog returns an error or a text that may quote a record, for a log. Logs leave their region, and no grant covers them, so only the
// level debug gets all of it.
func ForLog(to Logger, quoting any) string {
	switch {
	case quoting == nil:
		return ""
	case to.IsDebug():
		return fmt.Sprint(quoting)
	}
	return Of(fmt.Sprint(quoting), logNote)
}

// arguments matches those of a call in a stack trace. They are machine words, and a record's number may be one.
var arguments = regexp.MustCompile(`(?m)\([^()]*\)$`)

// OfPanic returns the fields of a log line about a recovered panic and its stack trace. Only the level debug gets any value.
func OfPanic(to Logger, recovered any, stack []byte) []any {
	if to.IsDebug() {
		return []any{"panic", recovered, "stack", string(stack)}
	}
	what := fmt.Sprintf("a %T (%s)", recovered, panicNote)
	if e, ok := recovered.(runtime.Error); ok {
		what = numbers.ReplaceAllString(e.Error(), "N") // an index may be a record's
	}
	return []any{"panic", what, "stack", string(arguments.ReplaceAll(stack, []byte("(...)")))}
}

const panicNote = "details withheld: set log.level to debug"

var numbers = regexp.MustCompile(`\b[0-9]+\b`)
