package stage

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/jepsen/internal/verdict"
)

func TestAWaitIsAViolationOnlyIfNothingMovesOnAMachineWithTimeToSpare(t *testing.T) {
	for _, c := range []struct {
		name         string
		load         float64
		changed, now time.Duration
		want         verdict.Status
	}{
		{"not for long yet", 0.5, 0, 40 * time.Second, verdict.Unchecked},
		{"stuck", 0.5, 0, 50 * time.Second, verdict.Violated},
		{"moving", 0.5, 3 * time.Minute, 3 * time.Minute, verdict.Unchecked},
		{"moving for ever", 0.5, 5 * time.Minute, 5 * time.Minute, verdict.Undecided},
		{"busy", 6, 0, 3 * time.Minute, verdict.Unchecked},
		{"busy for long", 5, 0, 230 * time.Second, verdict.Unchecked},
		{"busy to the end", 6, 0, giveUpAfter + time.Second, verdict.Undecided},
	} {
		s := &Stage{Machine: new(Machine), Verdicts: new(verdict.Book)}
		for at := sampleEvery; at <= c.now; at += sampleEvery {
			s.Machine.Record(at, c.load)
		}
		if got := s.judgeWait(0, c.changed, c.now); got != c.want {
			t.Errorf("%s: %s, want %s", c.name, got, c.want)
		}
	}
}

func TestTimeInWhichTheTesterDidNotRunIsNotSpare(t *testing.T) {
	var m Machine
	m.Record(time.Second, 0)
	m.Record(time.Hour, 0)
	if got := m.Spare(0, time.Hour); got != 2*sampleEvery {
		t.Errorf("%s to spare", got)
	}
}
