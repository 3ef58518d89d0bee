// Package catalog records the commands that operators give about jobs and tables, and judges whether those that were acknowledged
// still stand. jepsen/DESIGN.md has the rules.
package catalog

import (
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/cluster"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/tables"
)

// Call is what an operator knows of one command. Any error leaves its outcome unknown.
type Call struct {
	What         string
	Begin, End   time.Duration
	Acknowledged bool
	Unchanged    bool     // the response says that there was nothing to do
	Regions      int      // how many had data
	Holders      []string // the regions that are known to have had it by its end
	Epoch        uint64   // of shard 0, at the latest when it began; 0 if that is not known
}

func (c Call) String() string {
	outcome := "with an unknown outcome"
	if c.Acknowledged {
		outcome = fmt.Sprintf("acknowledged, and held by %v", c.Holders)
	}
	if c.Unchanged {
		outcome += ", as unchanged"
	}
	return fmt.Sprintf("%s from %.3f s to %.3f s, %s", c.What, c.Begin.Seconds(), c.End.Seconds(), outcome)
}

func (c Call) isEverywhere() bool { return len(c.Holders) == c.Regions }

// Effect reports whether a state is one that a command leaves. A nil Effect may leave any.
type Effect[S any] func(S) bool

// Command is a call with its effect.
type Command[S any] struct {
	Call
	Leaves Effect[S]
}

// Response is what a command has returned.
type Response[S any] struct {
	Changed bool
	// Missing are the regions that lack the change. Silent says that this kind of response does not name them.
	Missing []string
	Silent  bool
	Epoch   uint64
	// Leaves replaces the command's effect, if only the response tells that.
	Leaves Effect[S]
}

// History has the commands that set one property, such as a job's rate, in the order in which they have begun. Each overrides those
// that have ended before it. It is safe for concurrent use.
type History[S any] struct {
	mu       sync.Mutex
	commands []Command[S]
}

// Give records a command, and returns its error.
func (h *History[S]) Give(s *stage.Stage, what string, leaves Effect[S], give func() (Response[S], error)) error {
	regions := cluster.Names(s.Cluster.DataRegions())
	h.mu.Lock()
	c := Command[S]{Call{What: what, Begin: s.Journal.Now(), End: tables.Forever, Regions: len(regions)}, leaves}
	at := len(h.commands)
	h.commands = append(h.commands, c)
	h.mu.Unlock()

	r, err := give()
	c.End = s.Journal.Now()
	if err == nil {
		c.Acknowledged, c.Unchanged, c.Epoch = true, !r.Changed, r.Epoch
		c.Holders = lists.Filter(regions, func(name string) bool { return !r.Silent && !slices.Contains(r.Missing, name) })
		if r.Leaves != nil {
			c.Leaves = r.Leaves
		}
	}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.commands[at] = c
	return err
}

// Commands returns the commands so far.
func (h *History[S]) Commands() []Command[S] {
	h.mu.Lock()
	defer h.mu.Unlock()
	return slices.Clone(h.commands)
}

// Last returns the command that has begun last, or the zero value.
func (h *History[S]) Last() (c Command[S]) {
	if all := h.Commands(); len(all) > 0 {
		return all[len(all)-1]
	}
	return c
}
