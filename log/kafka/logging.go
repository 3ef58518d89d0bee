package kafka

import (
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/clock"
)

// repeatAfter is how long a repeated message of the client library is not logged again. While a broker is down, each attempt
// would log it.
const repeatAfter = 10 * time.Second

// clientLogger passes on the client library's warnings, each at most once in repeatAfter.
type clientLogger struct {
	logger hclog.Logger
	warned clock.LogLimiter
}

func newClientLogger(l hclog.Logger) *clientLogger {
	return &clientLogger{logger: l, warned: clock.LogLimiter{Every: repeatAfter}}
}

// Level implements kgo.Logger.
func (l *clientLogger) Level() kgo.LogLevel {
	switch {
	case l.logger.IsTrace():
		return kgo.LogLevelDebug
	case l.logger.IsDebug():
		return kgo.LogLevelInfo
	default:
		return kgo.LogLevelWarn
	}
}

// Log implements kgo.Logger.
func (l *clientLogger) Log(level kgo.LogLevel, msg string, keyvals ...any) {
	switch level {
	case kgo.LogLevelDebug:
		l.logger.Trace(msg, keyvals...)
	case kgo.LogLevelInfo:
		l.logger.Debug(msg, keyvals...)
	default:
		if l.warned.Due(msg) {
			l.logger.Warn(msg, keyvals...)
		}
	}
}
