package worker

import (
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/watershed-db/watershed/log"
)

// simLog is a partition in its broker, with the time at which each offset was written.
type simLog struct {
	written []time.Time // by offset
	record  []bool      // whether a record stands there that will be read, or a marker
	open    int         // offset at which the oldest open transaction begins; -1 for none
}

func (l *simLog) add(now time.Time, record bool) {
	l.written, l.record = append(l.written, now), append(l.record, record)
}

func (l *simLog) committed() int64 {
	if l.open >= 0 {
		return int64(l.open)
	}
	return int64(len(l.written))
}

// asked is a question to the log that is in progress. The log answers with its state of that moment; the answer may come later
// or never.
type asked struct {
	at  time.Time
	end log.End
}

// simSource simulates one source: a log, a reader that may stall, and questions about the log's end, whose answers may be late
// or lost.
type simSource struct {
	idleDetector
	log      simLog
	now      time.Time
	read     int // next offset
	question *asked
}

func newSimSource(after time.Duration) *simSource {
	now := time.Unix(1_000_000, 0)
	return &simSource{idleDetector: idleDetector{after: after, heard: now}, log: simLog{open: -1}, now: now}
}

func (s *simSource) poll(most int) {
	for ; most > 0 && int64(s.read) < s.log.committed(); most-- {
		if s.log.record[s.read] {
			s.heard = s.now
		}
		s.read++
	}
	s.take(int64(s.read))
}

func (s *simSource) ask() {
	s.question = &asked{s.now, log.End{Committed: s.log.committed(), Written: int64(len(s.log.written))}}
}

func (s *simSource) hear(known bool) {
	if s.question != nil {
		s.answer(s.question.at, s.question.end, known)
		s.question = nil
	}
}

// check fails if a source counts as idle although its log had records that were not taken, at a time idle_after after the last
// record taken and no longer than freshFor ago.
func (s *simSource) check(t *rapid.T) {
	if s.activityAt(s.now) != idle {
		return
	}
	moment := s.heard.Add(s.after)
	if old := s.now.Add(-freshFor); old.After(moment) {
		moment = old
	}
	for offset := s.read; offset < len(s.log.written); offset++ {
		if s.log.written[offset].Before(moment) {
			t.Fatalf("idle at %v with offset %d of %v, which was written at %v, not taken (last record heard of at %v)", s.now, offset,
				len(s.log.written), s.log.written[offset], s.heard)
		}
	}
}

// Whatever the order of writes, transactions, reads, stalls and answers: no source is idle while its log has something that it
// has not taken. A quiet source that is read to its end does become idle, even if the log ends with a marker.
func TestIdleIsKnownAndNotGuessed(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		after := time.Duration(rapid.IntRange(1, 6).Draw(t, "idle_after")) * time.Second
		s := newSimSource(after)
		t.Repeat(map[string]func(*rapid.T){
			"time passes": func(t *rapid.T) {
				s.now = s.now.Add(time.Duration(rapid.IntRange(1, 6_000).Draw(t, "ms")) * time.Millisecond)
			},
			"the process stands still": func(t *rapid.T) { // what is in progress is heard of behind it, whatever the log has got since
				s.ask()
				for range rapid.IntRange(0, 3).Draw(t, "records meanwhile") {
					s.now = s.now.Add(after / 2)
					s.log.add(s.now, true)
				}
				s.now = s.now.Add(time.Duration(rapid.IntRange(1, 60).Draw(t, "s")) * time.Second)
				if rapid.Bool().Draw(t, "the answer comes first") {
					s.hear(true)
				}
			},
			"a record":            func(*rapid.T) { s.log.add(s.now, true) },
			"an aborted record":   func(*rapid.T) { s.log.add(s.now, false) },
			"a transaction opens": func(*rapid.T) { s.begin(true) },
			"one that is aborted": func(*rapid.T) { s.begin(false) },
			"it ends": func(*rapid.T) {
				if s.log.open >= 0 {
					s.log.add(s.now, false)
					s.log.open = -1
				}
			},
			"the reader reads": func(t *rapid.T) { s.poll(rapid.IntRange(1, 5).Draw(t, "records")) },
			"the log is asked": func(*rapid.T) { s.ask() },
			"it answers":       func(*rapid.T) { s.hear(true) },
			"all is silent": func(*rapid.T) {
				s.poll(len(s.log.written))
				s.now = s.now.Add(after)
				s.ask()
				s.hear(true)
			},

			"it does not answer": func(*rapid.T) { s.hear(false) },
			"":                   s.check,
		})
		if s.log.open >= 0 {
			s.log.add(s.now, false)
			s.log.open = -1
		}
		s.poll(len(s.log.written))
		s.hear(true)
		s.now = s.now.Add(after)
		s.ask()
		s.hear(true)
		if s.activityAt(s.now) != idle {
			t.Fatalf("all %d offsets were read, and the log has said so %v later: not idle", len(s.log.written), after)
		}
	})
}

func (s *simSource) begin(committed bool) {
	if s.log.open < 0 {
		s.log.open = len(s.log.written)
	}
	s.log.add(s.now, committed)
}

// Times at which a single record makes the difference.
func TestASourceIsIdleOnlyIfItsLogsEndConfirmsIt(t *testing.T) {
	start := time.Unix(1_000_000, 0)
	sec := func(n int) time.Time { return start.Add(time.Duration(n) * time.Second) }
	for name, c := range map[string]struct {
		taken int64
		asked int
		end   log.End
		now   int
		want  activity
	}{
		"read to its end":                      {9, 30, log.End{Committed: 9, Written: 9}, 31, idle},
		"asked before it was silent for long":  {9, 29, log.End{Committed: 9, Written: 9}, 31, quiet},
		"a record is unread":                   {8, 30, log.End{Committed: 9, Written: 9}, 31, awake},
		"a transaction is open":                {9, 30, log.End{Committed: 9, Written: 10}, 31, awake},
		"the answer is old":                    {9, 30, log.End{Committed: 9, Written: 9}, 36, awake},
		"nobody can tell what was written":     {9, 30, log.End{Committed: 9, Written: log.UnknownEnd}, 31, awake},
		"read further than the answer reaches": {10, 30, log.End{Committed: 9, Written: 9}, 31, idle},
	} {
		s := idleDetector{after: 30 * time.Second, heard: start}
		s.take(c.taken)
		s.answer(sec(c.asked), c.end, true)
		if got := s.activityAt(sec(c.now)); got != c.want || s.taken != c.taken {
			t.Errorf("%s: %d, want %d, and %d taken, want %d", name, got, c.want, s.taken, c.taken)
		}
	}
	s := idleDetector{after: time.Second, heard: start}
	s.take(9)
	s.answer(sec(2), log.End{Committed: 9, Written: 9}, true)
	s.answer(sec(3), log.End{Committed: 5, Written: 5}, true)
	if s.activityAt(sec(3)) != awake {
		t.Error("a log that was cut is idle")
	}
	s.answer(sec(4), log.End{Committed: 9, Written: 9}, true)
	if s.activityAt(sec(4)) != awake {
		t.Error("a log that was cut is idle with what was written to it since")
	}
}

// A log that receives records while it is asked does not have an open transaction.
func TestALogThatStillGrowsIsNotBlamedOnAnOpenTransaction(t *testing.T) {
	start := time.Unix(1_000_000, 0)
	for name, c := range map[string]struct {
		taken      int64
		first, now log.End
		want       string
	}{
		"written to between its two words":     {9, log.End{Committed: 9, Written: 9}, log.End{Committed: 9, Written: 12}, "its log has more, up to offset 12"},
		"busy all the time":                    {20, log.End{Committed: 9, Written: 12}, log.End{Committed: 20, Written: 24}, "its log has more, up to offset 24"},
		"read beyond what it said":             {24, log.End{Committed: 9, Written: 12}, log.End{Committed: 20, Written: 24}, "it is read to its end"},
		"a transaction stays open":             {9, log.End{Committed: 9, Written: 12}, log.End{Committed: 9, Written: 12}, "a transaction is open in its log from offset 9 on"},
		"one is open, and others write":        {9, log.End{Committed: 9, Written: 12}, log.End{Committed: 9, Written: 15}, "a transaction is open in its log from offset 9 on"},
		"committed records are yet to be read": {9, log.End{Committed: 9, Written: 12}, log.End{Committed: 12, Written: 15}, "its log has more, up to offset 12"},
	} {
		s := idleDetector{after: 30 * time.Second, heard: start}
		s.take(c.taken)
		s.answer(start.Add(time.Second), c.first, true)
		s.answer(start.Add(2*time.Second), c.now, true)
		if got := s.waits(start.Add(2 * time.Second)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
