package keyspace

import (
	"errors"
	"fmt"
	"io/fs"

	"github.com/cockroachdb/redact"
	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/lists"
)

// pebbleLogger forwards the database's messages. A fatal one ends the process through fatal.
type pebbleLogger struct {
	hclog.Logger
	fatal func(error)
}

// Infof implements pebble.Logger.
func (l pebbleLogger) Infof(format string, args ...any) {
	if l.IsTrace() {
		l.Trace(withoutKeys(format, args...))
	}
}

// Errorf implements pebble.Logger.
func (l pebbleLogger) Errorf(format string, args ...any) { l.Error(withoutKeys(format, args...)) }

// Fatalf implements pebble.Logger. It does not return: the database relies on it.
func (l pebbleLogger) Fatalf(format string, args ...any) {
	err := errors.New("database: " + withoutKeys(format, args...))
	l.fatal(err)
	panic(fmt.Sprintf("keyspace: Options.Fatal returned from %v", err))
}

// withoutKeys formats a message of the database. Keys hold the values of records, so it keeps only what Pebble marks as safe, and the
// errors of the disk and of this package.
func withoutKeys(format string, args ...any) string {
	args = lists.Map(args, func(arg any) any {
		err, _ := arg.(error)
		if _, ofDisk := errors.AsType[*fs.PathError](err); ofDisk || errors.Is(err, ErrCorrupt) {
			return redact.SafeString(err.Error())
		}
		return arg
	})
	return redact.Sprintf(format, args...).Redact().StripMarkers()
}

// databaseError is an error of the database whose text has no keys.
type databaseError struct{ cause error }

func (e databaseError) Error() string { return withoutKeys("%v", e.cause) }

func (e databaseError) Unwrap() error { return e.cause }
