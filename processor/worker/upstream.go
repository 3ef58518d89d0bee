package worker

import (
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

// Upstream is a log whose records come to a source's log through a pipe, or through several.
type Upstream struct {
	Pipe string // the one that reads it
	log.Partition
	// Through is the offset up to which the pipe had written everything when it was last idle; -1 while it is not idle.
	Through int64
}

// upstream returns the logs that feed the sources through pipes. The caller must not change them.
func (f *feeder) upstream() map[crdt.Source][]Upstream {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.mu.upstream
}

// awaited says for which pipe a source waits, or "" if nothing is on the way to its log. ends must have been asked for after list was told: then
// they include all that the pipes had written. So an old list can delay a source, and can't make it idle.
func awaited(list []Upstream, ends map[log.Partition]log.End) string {
	for _, u := range list {
		end, known := ends[u.Partition]
		switch {
		case u.Through < 0:
			return fmt.Sprintf("pipe %s, which feeds it from %s, is not idle (watershed pipe show %[1]s)", u.Pipe, u.Partition)
		case !known || end.Written > u.Through:
			return fmt.Sprintf("pipe %s, which feeds it, may have more of %s to write (watershed pipe show %[1]s)", u.Pipe, u.Partition)
		}
	}
	return ""
}
