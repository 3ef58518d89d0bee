package catalog

import (
	"errors"
	"testing"

	"github.com/watershed-db/watershed/processor/job"
)

func TestABatchEntersAllOfItsJobsOrNone(t *testing.T) {
	r := New()
	member := func(name, file string, meaning byte, pins ...job.Pinned) JobBegin {
		j := JobBegin{Lineage: Lineage{Job: name, Generations: []Generation{{Number: 1, Name: name, Rate: Unlimited, Start: 7}}}}
		j.JobApply = JobApply{Name: name, File: []byte(file), Meaning: [32]byte{meaning}, Pinned: pins}
		return j
	}
	apply := func(jobs ...JobBegin) (followers int, _ error) {
		head, rest, err := Entries(&JobBatch{Epoch: 1, Jobs: jobs}, r, Deployment{})
		if err == nil {
			for _, e := range append([]Entry{head}, rest...) {
				r.Enter(e)
			}
		}
		return head.Followers(), err
	}
	plain := member("a", "first", 1)
	started := member("b", "first", 1, job.Pinned{Name: "start", Version: 1})
	n, err := apply(plain, started)
	if l, _ := r.Lineage("b"); err != nil || n != 2 || l.Serving().Start != 7 {
		t.Fatalf("two new jobs give %d entries and %+v, %v", n, l, err)
	}
	if _, err := apply(plain, started); !errors.As(err, new(NoChange)) {
		t.Errorf("the same again: %v", err)
	}
	if _, err := apply(member("c", "first", 1), member("a", "second", 2)); err == nil || r.Live() != 2 || r.Position() != 3 {
		t.Errorf("with another meaning: %v, and %d jobs in %d entries", err, r.Live(), r.Position())
	}
	if n, err := apply(member("c", "first", 1), member("a", "second", 1), started); err != nil || n != 2 || r.Live() != 3 {
		t.Errorf("a new, a changed and an unchanged job give %d entries, %v", n, err)
	}
}
