package remote

import (
	"bytes"
	"fmt"
	"strings"
	"sync"
	"time"
)

// Bounds of a process's output: longer lines are cut, and lines beyond the limit per second are only counted.
const (
	maxLine   = 1000
	burst     = 100
	perSecond = 10
)

// lineWriter passes on what is written to it, line by line.
type lineWriter struct {
	tell func(line string) // nil: nobody
	mu   struct {
		sync.Mutex
		rest    []byte // of a line that has no end yet
		last    string
		room    float64 // for lines to be told
		since   time.Time
		dropped int
	}
}

// Write implements io.Writer. It never fails: printing must not kill a process.
func (l *lineWriter) Write(b []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for rest := b; len(rest) > 0; {
		end := bytes.IndexByte(rest, '\n')
		part := rest
		if end >= 0 {
			part = rest[:end]
		}
		l.mu.rest = append(l.mu.rest, part[:min(len(part), maxLine-len(l.mu.rest))]...)
		if end < 0 {
			break
		}
		rest = rest[end+1:]
		l.lineLocked(time.Now())
	}
	return len(b), nil
}

func (l *lineWriter) lineLocked(now time.Time) {
	line := strings.TrimRight(strings.ToValidUTF8(string(l.mu.rest), "?"), "\r ")
	l.mu.rest = l.mu.rest[:0]
	if line == "" {
		return
	}
	if !trailer(line) || l.mu.last == "" {
		l.mu.last = strings.TrimSpace(line)
	}
	if l.tell == nil {
		return
	}
	if l.mu.since.IsZero() {
		l.mu.room = burst
	} else {
		l.mu.room = min(burst, l.mu.room+perSecond*now.Sub(l.mu.since).Seconds())
	}
	l.mu.since = now
	if l.mu.room < 1 {
		l.mu.dropped++
		return
	}
	if l.mu.dropped > 0 {
		l.tell(fmt.Sprintf("(%d more lines)", l.mu.dropped))
		l.mu.dropped = 0
	}
	l.mu.room--
	l.tell(line)
}

// trailer reports whether a line is of those that follow the name of an error: its stack, its fields, the runtime's version.
func trailer(line string) bool {
	if javaTooOld.MatchString(line) { // Java indents it
		return false
	}
	return line[0] == ' ' || line[0] == '\t' || line == "}" || strings.HasPrefix(line, "Node.js v")
}

// lastLine returns the last line that was written and is no trailer, even without a final newline.
func (l *lineWriter) lastLine() string {
	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.mu.rest) > 0 {
		return strings.ToValidUTF8(string(l.mu.rest), "?")
	}
	return l.mu.last
}
