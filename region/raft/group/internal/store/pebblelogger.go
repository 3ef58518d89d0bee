package store

import (
	"fmt"
	"runtime"

	"github.com/cockroachdb/pebble/v2"
	"github.com/hashicorp/go-hclog"
)

// pebbleLogger forwards Pebble's messages. What is fatal to Pebble poisons the stores.
type pebbleLogger struct {
	logger   hclog.Logger
	watchdog *Watchdog
}

var _ pebble.Logger = pebbleLogger{}

func (l pebbleLogger) Infof(format string, args ...any) { l.logger.Trace(fmt.Sprintf(format, args...)) }

func (l pebbleLogger) Errorf(format string, args ...any) {
	l.logger.Error(fmt.Sprintf(format, args...))
}

// Fatalf never returns, as Pebble expects: it ends the process, or (where Fatal returns) the goroutine.
func (l pebbleLogger) Fatalf(format string, args ...any) {
	l.watchdog.fail(fmt.Errorf(format, args...))
	runtime.Goexit()
}
