package fold

import (
	"context"
	"errors"

	"github.com/watershed-db/watershed/processor/job"
)

// Court finds out whether it is an event that ends a processor.
type Court interface {
	// Try asks fresh processes about a witness and then about the suspect, and returns the reply to the suspect if one comes. It fails with
	// ErrProved where the suspect ends all of them.
	Try(ctx context.Context, j *job.Job, c Case) ([]Reply, error)
}

// Case is an event, or the timers of one key and time, that had no answer when it was asked about alone.
type Case struct {
	Suspect Part
	Failed  error
	Others  []Part // what comes next for other keys: witnesses
}

var (
	// ErrProved says that a suspect ends processes that answer other events.
	ErrProved = errors.New("it ends its processor, and is passed over")
	// ErrNoWitness says that there is nothing to show the processor to be sound. A longer step may have something.
	ErrNoWitness = errors.New("there is no other event to compare it with")
)

// maxOthers bounds Case.Others.
const maxOthers = 3

// try has the Court try the first of the work, and returns a reply: the function's, or one that refuses the suspect. Nobody else has to agree to
// that, as for a job's function: what comes out of a fold counts only when it is written down.
func (f *Folder) try(ctx context.Context, work []*Work, c Case, end int64) ([]Reply, error) {
	for _, w := range work[1:] {
		if p := f.part(w, 1, end); p != nil {
			if c.Others = append(c.Others, p.First()); len(c.Others) == maxOthers {
				break
			}
		}
	}
	replies, err := f.Court.Try(ctx, f.Job, c)
	if err == nil {
		return replies, checkReplies([]Part{c.Suspect}, replies)
	}
	if !errors.Is(err, ErrProved) {
		return nil, err
	}
	p := &c.Suspect
	r := Reply{Taken: len(p.Events), State: p.State}
	if r.Timers = p.Timers; r.Taken > 0 {
		r.Refusals = []Refusal{{Event: &p.Events[0], Time: p.Events[0].Place, Reason: err.Error()}}
	}
	for len(r.Timers) > 0 && r.Timers[0].At < p.End {
		r.Refusals = append(r.Refusals, Refusal{Timer: r.Timers[0].Name, Time: r.Timers[0].At, Reason: err.Error()})
		r.Timers = r.Timers[1:]
	}
	return []Reply{r}, nil
}
