package logwatch

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

var source = crdt.Source{Region: "a", Topic: "rides"}

// answerAt returns the answer to a question at a second. A negative end is a failure.
func answerAt(second, end int64) answer {
	p := PartitionOf(source)
	a := answer{asked: time.Unix(second, 0), ended: time.Unix(second, 1), about: []log.Partition{p}, failed: end < 0}
	if !a.failed {
		a.ends = map[log.Partition]log.End{p: {Committed: end}}
	}
	return a
}

func TestEndsTrailTheLogButNeverAcrossASilence(t *testing.T) {
	var h answers
	for i, c := range []struct{ end, want, silent int64 }{
		{10, 10, 0}, {20, 10, 0}, {30, 10, 0}, {40, 10, 0}, {50, 20, 0}, {-1, 0, 1500}, {-1, 0, 2500}, {900, 900, 0},
	} {
		// Another region reads it, whose clock is an hour ahead.
		now := time.Unix(int64(i+1), 0)
		there := now.Add(time.Hour)
		r := decode(there, h.take(answerAt(int64(i), c.end)).Encode(now, true))
		silent := time.Duration(c.silent) * time.Millisecond
		if r.Ends[PartitionOf(source)] != c.want || r.Silence(there, source) != silent || r.Downtime(there) != silent || r.Up != (silent == 0) {
			t.Errorf("answer %d: %+v, want %+v", i, r, c)
		}
	}
}

func TestAPauseOfTheProcessIsNoSilenceOfTheLog(t *testing.T) {
	var h answers
	h.take(answerAt(1, 10))
	late := answerAt(2, -1)
	late.ended = late.asked.Add(time.Minute)
	if r := h.take(late); !r.Up || len(r.Silent) > 0 {
		t.Errorf("after one late failure: %+v", r)
	}
	if r := h.take(late); r.Up {
		t.Errorf("after two: %+v", r)
	}
}

func TestANodeReachesItsLogOnlyAfterAWhileAndUntilItsLastQuestion(t *testing.T) {
	var h answers
	expect := func(second int64, wantReaches, wantLacks bool) {
		t.Helper()
		if reaches, lacks := h.report.Reach(time.Unix(second, 1)); reaches != wantReaches || lacks != wantLacks {
			t.Errorf("at %d s: reaches %t, lacks %t", second, reaches, lacks)
		}
	}
	for second := int64(1); second <= 12; second++ {
		h.take(answerAt(second, 5))
		expect(second, second >= 5, false)
	}
	expect(15, false, false) // its question hangs, as those of other nodes may
	for second := int64(16); second <= 20; second++ {
		h.take(answerAt(second, -1))
		expect(second, false, second >= 19)
	}
	h.take(answerAt(21, 5))
	expect(21, false, false) // other nodes may still wait for a question that will fail
}
