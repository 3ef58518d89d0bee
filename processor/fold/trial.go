package fold

import (
	"context"
	"errors"

	"github.com/watershed-db/watershed/processor/plan"
)

// CrashIsolator finds out whether an event is what crashes a processor.
type CrashIsolator interface {
	// Try asks fresh processes about a canary and then about the suspect, and returns the reply to the suspect if one
	// comes. It fails with ErrProved if the suspect crashes all of them.
	Try(ctx context.Context, j *plan.Plan, c Case) ([]Reply, error)
}

// Case is an event, or the timers of one key and time, that got no answer when sent alone.
type Case struct {
	Suspect Part
	Failed  error
	Others  []Part // what comes next for other keys: canaries
}

var (
	// ErrProved says that a suspect crashes processes that answer other events.
	ErrProved = errors.New("the event crashes or hangs the UDF process, and is skipped")
	// ErrNoCanary says that no canary is available to show that the processor is healthy. A longer step may have one.
	ErrNoCanary = errors.New("it is not known yet whether this event or the UDF server is at fault. The event is not skipped yet: the job retries, and needs another event to test the server with")
)

// maxOthers bounds Case.Others.
const maxOthers = 3

// try has the CrashIsolator try the first piece of the work, and returns a reply: the function's, or one that refuses the suspect.
// Unlike with a job's function, nobody else has to agree: a fold's output counts only once it is logged.
func (f *Folder) try(ctx context.Context, work []*Work, c Case, end int64) ([]Reply, error) {
	for _, w := range work[1:] {
		if p := f.part(w, 1, end); p != nil {
			c.Others = append(c.Others, p.First())
			if len(c.Others) == maxOthers {
				break
			}
		}
	}
	replies, err := f.CrashIsolator.Try(ctx, f.Job, c)
	if err == nil {
		return replies, f.checkReplies([]Part{c.Suspect}, replies)
	}
	if !errors.Is(err, ErrProved) {
		return nil, err
	}
	p := &c.Suspect
	r := Reply{Taken: len(p.Events), State: p.State}
	r.Timers = p.Timers
	if r.Taken > 0 {
		r.Refusals = []Refusal{{Event: &p.Events[0], Time: p.Events[0].Place, Reason: err.Error()}}
	}
	for len(r.Timers) > 0 && max(r.Timers[0].At, p.Touched) < p.End {
		r.Refusals = append(r.Refusals, Refusal{Timer: r.Timers[0].Name, Time: max(r.Timers[0].At, p.Touched), Reason: err.Error()})
		r.Timers = r.Timers[1:]
	}
	return []Reply{r}, nil
}
