//go:build !linux

package owner

import "time"

var started = time.Now()

// sinceBoot stops while some systems sleep. The comparison with the wall clock detects that.
func sinceBoot() time.Duration { return time.Since(started) }
