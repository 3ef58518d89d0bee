package group

import (
	"sync/atomic"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/clock"
)

// quietLogger reduces Raft's log: Info becomes Debug, and a repeated warning or error, as about a peer that is down, appears once a
// minute.
type quietLogger struct {
	hclog.Logger
	seen  *clock.LogLimiter
	muted *atomic.Bool // while the group stops, all is Debug: its peers' connections break as they should
}

func newQuietLogger(logger hclog.Logger) *quietLogger {
	return &quietLogger{Logger: logger, seen: new(clock.LogLimiter), muted: new(atomic.Bool)}
}

func (l *quietLogger) mute() { l.muted.Store(true) }

// routineMessages are warnings and errors about ordinary events: an election, a follower that needs a snapshot.
var routineMessages = map[string]bool{
	"heartbeat timeout reached, starting election":      true,
	"Election timeout reached, restarting election":     true,
	"rejecting pre-vote request since we have a leader": true,
	"rejecting vote request since we have a leader":     true,
	"appendEntries rejected, sending older logs":        true,
	"failed to get log":                                 true,
	"failed to get previous log":                        true,
	"skipping application of old log":                   true,
}

// Log maps the level as the methods named after levels do.
func (l *quietLogger) Log(level hclog.Level, message string, args ...any) {
	switch {
	case level <= hclog.Debug:
		l.Logger.Trace(message, args...)
	case level == hclog.Info || routineMessages[message]:
		l.Logger.Debug(message, args...)
	case !l.muted.Load() && l.seen.Due(message):
		l.Logger.Log(level, message, args...)
	default:
		l.Logger.Debug(message, args...)
	}
}

func (l *quietLogger) Debug(message string, args ...any) { l.Log(hclog.Debug, message, args...) }
func (l *quietLogger) Info(message string, args ...any)  { l.Log(hclog.Info, message, args...) }
func (l *quietLogger) Warn(message string, args ...any)  { l.Log(hclog.Warn, message, args...) }
func (l *quietLogger) Error(message string, args ...any) { l.Log(hclog.Error, message, args...) }

func (l *quietLogger) With(args ...any) hclog.Logger {
	return &quietLogger{Logger: l.Logger.With(args...), seen: l.seen, muted: l.muted}
}

func (l *quietLogger) Named(name string) hclog.Logger {
	return &quietLogger{Logger: l.Logger.Named(name), seen: l.seen, muted: l.muted}
}

func (l *quietLogger) ResetNamed(name string) hclog.Logger {
	return &quietLogger{Logger: l.Logger.ResetNamed(name), seen: l.seen, muted: l.muted}
}

var _ hclog.Logger = (*quietLogger)(nil)
