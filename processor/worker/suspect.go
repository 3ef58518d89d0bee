package worker

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/internal/evaluator"
	"github.com/watershed-db/watershed/processor/sheet"
)

const (
	// provedPause is how long a source is not read after a record of it was proved to end the processor, unless a verdict comes first. Each try ends
	// processes that other jobs share.
	provedPause = time.Minute
	// searchShare makes the pause at least that many times as long as the search for the record took: meanwhile the input's other sources waited.
	searchShare = 4
)

// suspect is a record that the function has no answer for. Only the regions together can skip it: see region/shard/verdict. Until
// then its source waits, and the input's other sources continue.
type suspect struct {
	partition log.Partition
	offset    int64
	fault     *sheet.Fault
	took      time.Duration // to find it
	until     time.Time     // its source is not read before this time
}

// Error implements error.
func (s *suspect) Error() string {
	return fmt.Sprintf("record %s@%d: %v", s.partition, s.offset, s.fault)
}

// suspectOf returns the record of a poll that an error is about, or nil.
func suspectOf(err error, evaluated *evaluator.Results, batches []log.Batch) *suspect {
	fault, ok := errors.AsType[*sheet.Fault](err)
	if !ok {
		return nil
	}
	p, offset, ok := recordAt(batches, evaluated.Record(fault.Record))
	if !ok {
		return nil
	}
	return &suspect{partition: p, offset: offset, fault: fault}
}

// recordAt returns the place of the record that has a number in a poll.
func recordAt(batches []log.Batch, number int) (p log.Partition, offset int64, ok bool) {
	for _, b := range batches {
		if number < len(b.Records) {
			return b.Partition, b.Records[number].Offset, true
		}
		number -= len(b.Records)
	}
	return p, 0, false
}

// passedIn returns the numbers of the records of a poll that are skipped.
func passedIn(batches []log.Batch, passed map[log.Partition][]int64) (numbers []int) {
	first := 0
	for _, b := range batches {
		for i := 0; i < len(b.Records) && len(passed[b.Partition]) > 0; i++ {
			if _, ok := slices.BinarySearch(passed[b.Partition], b.Records[i].Offset); ok {
				numbers = append(numbers, first+i)
			}
		}
		first += len(b.Records)
	}
	return numbers
}

// passedOf returns the offsets of an input's records that are skipped.
func (f *feeder) passedOf(input uint16) map[log.Partition][]int64 {
	f.mu.Lock()
	defer f.mu.Unlock()
	out := make(map[log.Partition][]int64)
	for s, offsets := range f.mu.passed {
		if s.Input == input {
			out[partition(s)] = offsets
		}
	}
	return out
}

// passLocked takes the verdicts of an assignment. Sources whose suspect is skipped resume.
func (f *feeder) passLocked(passed map[crdt.Source][]int64) {
	changed := false
	for s := range f.mu.sources {
		changed = changed || !slices.Equal(passed[s], f.mu.passed[s])
	}
	for s, x := range f.mu.suspects {
		if _, ours := f.mu.sources[s]; !ours || slices.Contains(passed[s], x.offset) {
			delete(f.mu.suspects, s)
		}
	}
	f.mu.passed = passed
	if changed {
		f.restartLocked()
	}
}

// noteSuspect notes a suspect of an input, if err is one. The task begins again either way, and does not read its source for a while.
func (t *task) noteSuspect(input int, err error) error {
	x, ok := errors.AsType[*suspect](err)
	if !ok {
		return err
	}
	s := t.inputs[key{input, x.partition}]
	pause := maxCallPause
	if x.fault.Proved {
		pause = provedPause
	}
	x.until = time.Now().Add(max(pause, searchShare*x.took))
	t.f.mu.Lock()
	defer t.f.mu.Unlock()
	if s != nil && !slices.Contains(t.f.mu.passed[s.ID], x.offset) {
		if was := t.f.mu.suspects[s.ID]; was == nil || was.offset != x.offset {
			t.logger.Error("a record ends its processor; its source waits", "source", s.ID.String(), "offset", x.offset, "error", phrases.ForLog(t.logger, x))
		}
		t.f.mu.suspects[s.ID] = x
	}
	return errRestart
}

// readDelay returns how long a task leaves a source alone before it reads.
func (t *task) readDelay(s crdt.Source) time.Duration {
	at, _ := t.feed.Point(s)
	t.f.mu.Lock()
	defer t.f.mu.Unlock()
	if x := t.f.mu.suspects[s]; x != nil && at.Offset <= x.offset {
		return max(0, time.Until(x.until))
	}
	return 0
}

// reportSuspectLocked adds to a report the record that the source waits at, unless it has been answered meanwhile.
func (f *feeder) reportSuspectLocked(r *Report) {
	x := f.mu.suspects[r.Source]
	switch {
	case x == nil:
	case r.Offset > x.offset && time.Now().After(x.until):
		delete(f.mu.suspects, r.Source)
	default:
		r.Waits, r.Idle, r.Unanswered = "its function has not answered: "+x.Error(), false, true
		if x.fault.Proved {
			r.Suspect = &x.offset
		}
	}
}
