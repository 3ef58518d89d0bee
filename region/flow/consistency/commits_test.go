package consistency

import (
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/cut"
)

// The model has a topic of payments, a busy table and a quiet one. A connector hands the database's changes to its producer in their
// order, in batches that end anywhere, and each partition takes a time of its own to get them. All times are in ms.

const (
	paymentsLog, busyLog, quietLog = 0, 1, 2

	shopOpens, shopTick, shopPace = 1 << 40, 10, 50
	// askedWithin bounds the time from a question until the shard has its ends.
	askedWithin = 100
)

var shopTopics = []string{"payments", "stock", "suppliers"}

// event is a payment or a change.
type event struct {
	log             int
	offset          int64
	commit          int   // 0 for a payment
	own             int64 // its time by its clock
	stamp, newest   int64 // as the worker finds them
	happened, acked int64
}

func (e *event) in(c cut.Cut) bool {
	return c.Takes(&plan.Input{ByCommit: e.log != paymentsLog}, shopLog(e.log), e.offset, e.stamp)
}

func shopLog(n int) crdt.Source { return crdt.Source{Region: "east", Topic: shopTopics[n]} }

// shopSettings say how the world behaves. A clock gets the time since the shop has opened, and returns its lead.
type shopSettings struct {
	tills, database func(int64) int64
	poll, lag       int64 // of the connector
	tallied         bool
	maySplit        bool
	latency         int64 // from Kafka to a cut, for a quarter of the changes. Others wait while the quiet table is not silent
}

type shop struct {
	*testing.T
	shopSettings
	random *rand.Rand
	now    int64

	events, unsent []*event
	inFlight, logs [3][]*event
	read           [3]int
	commits        int

	heard   silence
	pending []*question
	step    cut.Cut
	waits   []int64
}

func (w *shop) lead(clock func(int64) int64) int64 {
	if clock == nil {
		return 0
	}
	return clock(w.now - shopOpens)
}

func (w *shop) send(e *event, takes int64) {
	e.acked = w.now + takes
	w.inFlight[e.log] = append(w.inFlight[e.log], e)
}

// trade makes a commit, and sometimes a payment.
func (w *shop) trade() {
	if w.random.IntN(3) == 0 {
		e := &event{log: paymentsLog, own: w.now + w.lead(w.tills), happened: w.now, offset: -1}
		w.events = append(w.events, e)
		w.send(e, 0)
	}
	w.commits++
	logs := []int{busyLog}
	if w.random.IntN(200) == 0 {
		logs = append(logs, quietLog)
	}
	for _, log := range append(logs, busyLog)[:len(logs)+w.random.IntN(2)] {
		e := &event{log: log, commit: w.commits, own: w.now + w.lead(w.database), happened: w.now, offset: -1}
		w.events, w.unsent = append(w.events, e), append(w.unsent, e)
	}
}

// deliver lets the connector, Kafka and the worker act.
func (w *shop) deliver() {
	if w.now%w.poll == 0 {
		due := lists.Count(w.unsent, func(e *event) bool { return e.happened+w.lag <= w.now })
		if due > 1 {
			due -= w.random.IntN(2)
		}
		for _, e := range w.unsent[:due] {
			w.send(e, w.random.Int64N([]int64{busyLog: 20, quietLog: 140}[e.log]))
		}
		w.unsent = w.unsent[due:]
	}
	for n := range w.logs {
		w.read[n] += w.random.IntN(2) * (len(w.logs[n]) - w.read[n])
		for len(w.logs[n]) > w.read[n] && w.logs[n][w.read[n]].acked < w.now-askedWithin/2 {
			w.read[n]++
		}
		for ; len(w.inFlight[n]) > 0 && w.inFlight[n][0].acked <= w.now; w.inFlight[n] = w.inFlight[n][1:] {
			e, in := w.inFlight[n][0], plan.Input{ByCommit: n != paymentsLog}
			e.acked, e.offset, e.newest = w.now, int64(len(w.logs[n])), e.own
			if e.offset > 0 {
				e.newest = max(e.own, w.logs[n][e.offset-1].newest)
			}
			e.stamp = max(e.own, e.newest-in.CutDelay())
			w.logs[n] = append(w.logs[n], e)
		}
	}
}

func (w *shop) survey() cut.Survey {
	s := &cut.Standing{Newest: crdt.MinTime, Step: w.step, Stepping: true, Merged: true, Shown: true, Origins: []cut.Origin{{Holder: shopLog(0)}}}
	for n, log := range w.logs {
		x := cut.CommitLog{LogOffset: catalog.LogOffset{Log: shopLog(n), Offset: int64(w.read[n])}, Newest: crdt.MinTime}
		if w.read[n] > 0 {
			x.Newest = log[w.read[n]-1].newest
		}
		x.Passed = (&plan.Input{ByCommit: true}).Reached(x.Newest, 0)
		s.Offsets, s.Newest = append(s.Offsets, x.LogOffset), max(s.Newest, x.Newest)
		if n != paymentsLog {
			s.Commits = append(s.Commits, x)
		}
	}
	return cut.Survey{s}
}

// turn is one of the stepper's.
func (w *shop) turn() {
	v, now := w.survey(), time.UnixMilli(w.now)
	if w.now%shopPace == 0 && len(w.events) > 0 {
		ends := cut.Ends{Least: v.Least(), Asked: w.now, Answered: w.now, CommitTopics: shopTopics[busyLog:]}
		for n, log := range w.logs {
			ends.Offsets = append(ends.Offsets, catalog.LogOffset{Log: shopLog(n), Offset: int64(len(log))})
		}
		w.heard.hear(ends.Offsets, ends.CommitTopics, now, now)
		w.pending = append(w.pending, newQuestion(ends, commitRule{tallied: w.tallied}, &w.heard))
	}
	logs := v.CommitLogs()
	for _, q := range w.pending {
		q.observe(v, logs, now)
	}
	aim := goal{atEnds: true, timestamps: true, now: w.now}
	q, rest := takeLater(w.pending, v, aim)
	w.pending = rest
	if q == nil {
		return
	}
	if found, next := aim.toward(q, v, logs).next(v); found == takeStep {
		w.step = next
		w.judge()
	} else {
		w.pending = slices.Insert(rest, 0, q)
	}
}

// judge checks the last step, and forgets its events.
func (w *shop) judge() {
	var latest int64 // when the last of those has happened
	commits := map[int]bool{}
	w.events = slices.DeleteFunc(w.events, func(e *event) bool {
		if e.offset < 0 || !e.in(w.step) {
			return false
		}
		latest = max(latest, e.happened)
		if e.commit != 0 {
			commits[e.commit], w.waits = true, append(w.waits, w.now-e.acked)
		}
		return true
	})
	for _, e := range w.events {
		switch {
		case commits[e.commit] && !w.maySplit:
			w.Fatalf("at %d the cut %+v lacks %+v of a commit", w.now, w.step, *e)
		case e.offset >= 0 && e.acked+askedWithin+inFlightFor.Milliseconds()+shopPace < latest:
			w.Fatalf("at %d the cut %+v has an event of %d, and lacks %+v", w.now, w.step, latest, *e)
		}
	}
}

func TestACutHasWholeCommitsInTheirOrderWhateverTheClocksSay(t *testing.T) {
	const year = 365 * 24 * 60 * 60 * 1000
	always := func(lead int64) func(int64) int64 { return func(int64) int64 { return lead } }
	briefly := func(lead int64) func(int64) int64 {
		return func(since int64) int64 {
			if since < 2000 || since > 3000 {
				return 0
			}
			return lead
		}
	}
	for name, c := range map[string]shopSettings{
		"all clocks are right":          {poll: 10, latency: 300},
		"the connector polls seldom":    {poll: 500, latency: 1100},
		"it lags":                       {poll: 10, lag: 3000, latency: 300},
		"a till is ahead":               {poll: 10, tills: always(3000), latency: 300},
		"a till was a year ahead":       {poll: 500, tills: briefly(year), latency: 1100},
		"a till is behind":              {poll: 10, tills: always(-3000), latency: 300},
		"the database is ahead":         {poll: 500, database: always(3000), latency: 1100},
		"the database is behind":        {poll: 10, database: always(-3000), latency: 300},
		"its clock is set back":         {poll: 10, database: briefly(3000), latency: 3000},
		"it was a year ahead":           {poll: 10, database: briefly(year), maySplit: true, latency: 300},
		"no clock sets its times":       {poll: 10, database: func(since int64) int64 { return 1 - shopOpens - since }, maySplit: true, latency: 300},
		"a tally finds what is missing": {poll: 500, tallied: true, maySplit: true, latency: 300},
	} {
		t.Run(name, func(t *testing.T) {
			for seed := range long.Rounds(uint64(3)) {
				w := &shop{T: t, shopSettings: c, random: rand.New(rand.NewPCG(seed, 0))}
				for w.now = shopOpens / 1000 * 1000; w.now < shopOpens+15_000; w.now += shopTick {
					if w.now < shopOpens+9000 {
						w.trade()
					}
					w.deliver()
					w.turn()
				}
				if len(w.events) > 0 {
					t.Fatalf("the last cut, %+v, lacks %+v", w.step, *w.events[0])
				}
				if wait := slices.Sorted(slices.Values(w.waits))[len(w.waits)/4]; wait > c.latency {
					t.Errorf("with seed %d a change waits %d ms", seed, wait)
				}
			}
		})
	}
}

func TestWhatACommitIsTakenToLack(t *testing.T) {
	const now = shopOpens
	later := func(logs cut.CommitLogs) { logs[0].Passed, logs[0].Newest = now, now }
	for name, c := range map[string]struct {
		rule   commitRule
		time   int64 // of the newest commit at the ends
		change func(cut.CommitLogs)
		want   commitState
	}{
		"a later commit has come":   {commitRule{}, now - 500, later, whole},
		"none has":                  {commitRule{}, now - 500, func(cut.CommitLogs) {}, arriving},
		"a tally counts":            {commitRule{tallied: true}, now - 500, func(cut.CommitLogs) {}, whole},
		"a pipe may have the rest":  {commitRule{piped: true}, now - 500, later, arriving},
		"the pipe has nothing more": {commitRule{piped: true}, now - 500, func(logs cut.CommitLogs) { later(logs); logs[1].Reached = now }, whole},
		"a transaction goes on":     {commitRule{}, now - 500, func(logs cut.CommitLogs) { logs[0].Offset++ }, outdated},
		"a shared topic is ahead":   {commitRule{shared: true}, now + 500, func(cut.CommitLogs) {}, untimed},
		"one of two databases is ahead": {commitRule{}, now + 3000, func(logs cut.CommitLogs) {
			logs[0].Passed, logs[0].Newest, logs[1].Offset, logs[1].Newest = now+3500, now+3500, 9, now
		}, untimed},
	} {
		busy, quiet := catalog.LogOffset{Log: shopLog(busyLog), Offset: 7}, catalog.LogOffset{Log: shopLog(quietLog), Offset: 3}
		ends := cut.Ends{Offsets: catalog.Offsets{busy, quiet}, CommitTopics: shopTopics[busyLog:]}
		v := cut.Survey{{Offsets: ends.Offsets, Newest: c.time, Origins: []cut.Origin{{Holder: busy.Log}},
			Commits: cut.CommitLogs{{LogOffset: busy, Newest: c.time}, {LogOffset: quiet}}}}
		var heard silence
		hear := func(at int64, offsets ...catalog.LogOffset) {
			heard.hear(offsets, ends.CommitTopics, time.UnixMilli(at), time.UnixMilli(at))
		}
		hear(now-5000, quiet)
		hear(now, busy, quiet)
		q := newQuestion(ends, c.rule, &heard)
		q.observe(v, v.CommitLogs(), time.UnixMilli(now))
		c.change(v[0].Commits)
		q.observe(v, v.CommitLogs(), time.UnixMilli(now))
		hear(now+200, busy, quiet)
		q.observe(v, v.CommitLogs(), time.UnixMilli(now+200))
		if got := q.commits(v, v.CommitLogs()); got != c.want {
			t.Errorf("%s: the state is %d, want %d", name, got, c.want)
		}
	}
}
