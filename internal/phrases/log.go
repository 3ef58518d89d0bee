package phrases

import "fmt"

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
