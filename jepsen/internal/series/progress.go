package series

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/report"
)

// Progress prints a line for each schedule that has ended. On a terminal, a last line shows those under way.
type Progress struct {
	Out   io.Writer
	Width int // of the terminal; 0 if Out is none

	mu       sync.Mutex
	playing  []*phase
	lastLine time.Time
}

type phase struct {
	label, name string
	began       time.Time
}

// quietFor is how long a log may be without a line.
const quietFor = 45 * time.Second

// Say prints a line.
func (p *Progress) Say(line string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.clear()
	fmt.Fprintln(p.Out, line)
	p.lastLine = time.Now()
}

func (p *Progress) clear() {
	if p.Width > 0 {
		fmt.Fprint(p.Out, "\r\x1b[K")
	}
}

// run shows the schedules under way until ctx ends.
func (p *Progress) run(ctx context.Context) {
	defer p.clear()
	for clock.Sleep(ctx, time.Second) {
		p.mu.Lock()
		line := strings.Join(lists.Map(p.playing, func(x *phase) string {
			return fmt.Sprintf("%s, %.0f s: %s", x.label, time.Since(x.began).Seconds(), x.name)
		}), "; ")
		if p.Width > 0 {
			p.clear()
			fmt.Fprintf(p.Out, "%.*s", p.Width-1, line)
		} else if time.Since(p.lastLine) > quietFor {
			fmt.Fprintln(p.Out, "  ... "+line)
			p.lastLine = time.Now()
		}
		p.mu.Unlock()
	}
}

// begin adds a schedule to those under way, until done.
func (p *Progress) begin(label string) (say func(phase string), done func()) {
	x := &phase{label, "starting", time.Now()}
	locked := func(f func()) {
		p.mu.Lock()
		defer p.mu.Unlock()
		f()
	}
	locked(func() { p.playing = append(p.playing, x) })
	return func(name string) { locked(func() { x.name = name }) },
		func() {
			locked(func() { p.playing = slices.DeleteFunc(p.playing, func(y *phase) bool { return y == x }) })
		}
}

func (p *Progress) ended(play *report.Play) {
	s := play.Schedule
	seen := lists.Map(lists.Filter(play.Faults, func(f journal.Fault) bool { return f.Seen }), func(f journal.Fault) string { return f.Name })
	kinds := slices.Compact(slices.Sorted(slices.Values(seen)))
	line := fmt.Sprintf("seed %d: %s in %.0f s: %s; %s; %d faults", s.Seed, play.Status(), play.Ended.Seconds(), s.Topology,
		strings.Join(slices.Concat(s.Workloads, s.Servers), " "), len(seen))
	if len(kinds) > 0 {
		line += " (" + strings.Join(kinds, " ") + ")"
	}
	if s.Recording != "" {
		line += "; from " + s.Recording
	}
	if play.History != "" {
		line += fmt.Sprintf("; %.1f CPU s; history %s", play.CPU.Seconds(), play.History)
	}
	if play.Trouble != "" {
		line += "\n  " + play.Trouble
	}
	for _, v := range play.Verdicts {
		if len(v.Findings) > 0 {
			line += fmt.Sprintf("\n  %s: %.300s", v.Name, v.Findings[0].Summary)
		}
	}
	p.Say(line)
}
