package emission

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

func newScript(t *testing.T, job string, sink simSink) simScript {
	w := newSimWorld(t, simJobs[job], takeovers, sink, 1)
	return simScript{w, w.regions[0], w.regions[1], w.versions[0], w.versions[1]}
}

// sentBy returns what the sinks get during some events, and until all has settled. The rows must then be right.
func (s simScript) sentBy(events func()) []simSent {
	events()
	before := len(s.sent())
	s.settle()
	s.check()
	return s.sent()[before:]
}

// drain lets one region work alone, until something is so or for long enough.
func (s simScript) drain(r *simRegion, until func() bool) {
	for i := 0; i < 200 && (until == nil || !until()); i++ {
		r.feed(s.v1.id)
		r.send(s.v1)
		r.send(s.v2)
		r.send(s.versions[len(s.versions)-1])
		r.sinkDiff()
	}
}

// half has both regions take the first half of their logs.
func (s simScript) half() {
	for range simRecords / 2 {
		s.a.take(s.v1, s.a)
		s.b.take(s.v1, s.b)
	}
	s.level(s.a, s.v1)
}

func (s simScript) outbox(r *simRegion) *outbox.State {
	return &r.State().Generation(s.v1.id).For(s.outlet).Outbox
}

func TestASinkThatIsRightGetsNothingAgain(t *testing.T) {
	t.Parallel()
	for _, job := range []string{"having", "session", "global", "stages", "stages global"} {
		for _, sink := range []simSink{topics, oneTable} {
			s := newScript(t, job, sink)
			s.settle()
			for name, event := range map[string]func(){
				"a flip":    s.flip,
				"a request": func() { s.owner.request(s.v1) },
				"a takeover": func() {
					s.takeOver()
					s.owner.other.send(s.v1)
				},
			} {
				if again := s.sentBy(event); len(again) > 0 {
					t.Errorf("%s into %s, after %s: %v", job, sink, name, again)
				}
			}
		}
	}
}

func TestASharedFolderGetsNothingAgainWhenAnOwnerIsLostThatHadNoRowsToWrite(t *testing.T) {
	t.Parallel()
	for _, job := range []string{"having", "session", "global", "stages"} {
		s := newScript(t, job, oneFolder)
		s.settle()
		before := len(s.sent())
		s.flip()
		s.drain(s.b, nil)
		s.takeOver()
		s.drain(s.a, nil)
		s.settle()
		s.check()
		if again := len(s.sent()) - before; again > 0 {
			t.Errorf("%s: the folder had %d rows, and gets %d more", job, before, again)
		}
	}
}

func TestARepairKeepsTryingToReadATableWhoseOldRowsNoSweepWouldDelete(t *testing.T) {
	t.Parallel()
	for _, lift := range []uint64{0, shard.EpochStep(1<<16|1, 1<<16|1)} {
		s := newScript(t, "stages", oneTable)
		l := s.a.lineage
		l.EpochLift = lift
		l.Rescale = &catalog.Rescale{To: s.v1.id, FromShards: twoShards, ToShards: oneShard, Phase: catalog.Done}
		s.enter(s.a, l)
		s.settle()
		r := s.a.runners[s.v1.id]
		for range maxTries {
			if err := r.diffFailed(t.Context(), r.in(s.a.State()), errGone); err != nil {
				t.Fatal(err)
			}
		}
		if rescaled := lift > 0; r.attempts.blind() == rescaled || r.attempts.why() == "" {
			t.Errorf("rescaled %v: the attempts are %+v", rescaled, r.attempts)
		}
	}
}

func TestNewWindowsGoFirstAfterATakeover(t *testing.T) {
	t.Parallel()
	for _, sink := range []simSink{topics, oneTable, writeOnlyTopics} {
		s := newScript(t, "partial", sink)
		s.half()
		s.drain(s.a, nil)
		old, last := len(s.sent()), s.outbox(s.a).Full
		s.takeOver()
		for s.b.take(s.v1, s.b) {
		}
		s.hurry(s.b, s.v1)
		s.drain(s.b, nil)
		if sent := s.sent(); old == 0 || sent[old].row.end <= last {
			t.Errorf("%s: windows up to %d were sent, and the new owner begins with %v", sink, last, sent[old])
		}
		if want := map[simSink]string{topics: Waiting, writeOnlyTopics: Unreadable}[sink]; repairState(s.outbox(s.b)) != want {
			t.Errorf("%s: the repair is %q while the region is away, want %q", sink, repairState(s.outbox(s.b)), want)
		}
		s.settle()
		s.check()
	}
}

func TestNewWindowsOvertakeThoseThatAreBeingCompleted(t *testing.T) {
	t.Parallel()
	s := newScript(t, "partial", topics)
	for range simRecords * 2 / 3 {
		s.a.take(s.v1, s.a)
	}
	s.hurry(s.a, s.v1)
	s.drain(s.a, nil)
	last := s.outbox(s.a).Partial
	sent := s.sentBy(func() { s.read(s.v1) })
	fresh := slices.IndexFunc(sent, func(x simSent) bool { return x.row.end > last })
	if !slices.ContainsFunc(sent[fresh:], func(x simSent) bool { return x.row.end < last && x.held.Complete }) {
		t.Errorf("the windows after %d wait for all that are completed: %v", last, sent)
	}
}

func TestANewLeaderRepairsWhatIsLeftOfALoss(t *testing.T) {
	t.Parallel()
	s := newScript(t, "tumbling", oneTable)
	s.settle()
	rows := len(s.table())
	s.loseCommits(len(s.commits))
	s.a.lead()
	s.drain(s.a, func() bool { return len(s.table()) > rows/2 })
	has := len(s.table())
	if sent := s.sentBy(s.a.restart); has == rows || len(sent) != rows-has {
		t.Errorf("the table had %d of %d rows, and gets %d", has, rows, len(sent))
	}
}

func TestARepairOutranksAWrongRowAndWritesNoOther(t *testing.T) {
	t.Parallel()
	for _, job := range []string{"tumbling", "session", "stages", "every region"} {
		s := newScript(t, job, oneTable)
		s.settle()
		for _, x := range s.table() {
			x.held.Sum++
			break
		}
		if got := s.a.runners[s.v1.id].dryRun(t.Context(), &order{}); got.Different != 1 || len(got.Examples) != 1 {
			t.Errorf("%s: a dry run finds %+v", job, got)
		}
		if sent := s.sentBy(func() { s.a.request(s.v1) }); len(sent) != 1 {
			t.Errorf("%s: the repair writes %v", job, sent)
		}
	}
}

func TestASinkThatIsAddedAgainGetsWhatHasChanged(t *testing.T) {
	t.Parallel()
	s := newScript(t, "tumbling", oneTable)
	s.half()
	s.drain(s.a, nil)
	had := s.table()
	update := func(file string) {
		s.a.must(&shard.UpdateGeneration{ID: s.v1.id, File: []byte(file), Meaning: s.v1.job.Meaning()})
	}
	update(strings.Replace(string(s.v1.job.File), tableSink, kafkaSink, 1))
	s.read(s.v1)
	update(string(s.v1.job.File))
	for _, x := range s.sentBy(s.a.lead) {
		if old, ok := had[x.row]; ok && old.held.Sum == x.held.Sum {
			t.Errorf("it gets again: %v", x)
		}
	}
}

func TestALostOwnersRowsAreRetractedAlsoByALaterOwner(t *testing.T) {
	t.Parallel()
	s := newScript(t, "tumbling", topics)
	s.settle()
	s.takeOver()
	stale := s.sent()[0]
	stale.row.key = `"stale"`
	stale.held = &emit.Held{Row: stale.held.Row, Epoch: stale.held.Epoch, Sum: stale.held.Sum}
	stale.held.Key = crdt.Text("stale").AppendKey(nil)
	s.commits = append(s.commits, simCommit{s.a.name, s.v1.id, s.cursor(s.a.name, s.v1.id), []simSent{stale}})
	s.drain(s.b, nil)
	s.setCut(false)
	if sent := s.sentBy(s.flip); len(sent) != 1 || !sent[0].retracted || sent[0].region != s.a.name {
		t.Errorf("the next owner sends %v, want one retraction", sent)
	}
}

func TestARepairLeavesOutWhatABatchHasSentSinceItsRead(t *testing.T) {
	t.Parallel()
	s := newScript(t, "global", topics)
	s.half()
	s.drain(s.a, nil)
	s.a.request(s.v1)
	s.work(s.a)
	for s.a.take(s.v1, s.a) {
		s.work(s.a)
	}
	before := len(s.sent())
	if s.drain(s.a, nil); len(s.sent()) > before || s.outbox(s.a).PendingRepair.Owed() {
		t.Errorf("the repair repeats %v, or has not ended", s.sent()[before:])
	}
}

func TestARepairDoesNotRepeatARowOfANewWindowThatWasHiddenWhenItCompared(t *testing.T) {
	t.Parallel()
	s := newScript(t, "having", topics)
	for s.b.take(s.v1, s.b) {
	}
	s.level(s.a, s.v1)
	from := source(s.a.name)
	at := crdt.FirstPoint(from, 0)
	count := func(time, now int64) {
		to := at.After(at.Offset, crdt.Hash{}, now, crdt.Counted)
		s.a.must(&shard.Advance{Advance: crdt.Advance{Generation: s.v1.id, Origin: s.a.name,
			Ranges: []crdt.Range{{Source: from, From: at.Mark(), To: to}},
			Deltas: []crdt.Delta{(&machine{j: s.v1.job}).delta(s.a.name, "late", time)}}})
		at = to
	}
	count(10, 500)
	s.drain(s.a, nil)
	s.a.request(s.v1)
	s.work(s.a)

	before := len(s.sent())
	count(510, 540) // its window closes after the pass has begun
	s.work(s.a)
	count(510, 540) // hides the row
	if !s.a.sinkDiff() {
		t.Fatal("no pass has begun")
	}
	count(510, 540) // shows it again, before a batch has retracted it
	s.drain(s.a, nil)
	revisions := lists.Map(s.sent()[before:], func(x simSent) uint64 { return x.rank.revision })
	if !slices.Equal(revisions, []uint64{1, 3}) || s.outbox(s.a).PendingRepair.Owed() {
		t.Errorf("the sink gets %v, want revisions 1 and 3 and the end of the repair", s.sent()[before:])
	}
}

func TestARowThatATopicHasDroppedIsStillRetractedByACorrection(t *testing.T) {
	t.Parallel()
	s := newScript(t, "tumbling", topics)
	s.settle()
	dropped := s.commits
	s.commits = lists.Map(dropped, func(c simCommit) simCommit { return simCommit{c.region, c.by, c.cursor, nil} })
	s.correct(s.a, s.v2)
	s.settle()
	copy(s.commits, dropped) // a consumer has them
	s.check()
}

func TestAReplacementGoesOnAfterARestartUnderAHigherEpoch(t *testing.T) {
	t.Parallel()
	s := newScript(t, "tumbling", topics)
	s.settle()
	before, rows := len(s.sent()), len(s.query())
	s.takeOver()
	s.drain(s.b, func() bool { return len(s.sent()) > before+rows/2 })
	s.b.restart()
	if err := s.b.Raise(t.Context(), s.b.State().Epoch()); err != nil {
		t.Fatal(err)
	}
	s.drain(s.b, nil)
	if again := lists.Count(s.sent()[before:], func(x simSent) bool { return !x.retracted }); again != rows {
		t.Errorf("the new owner has sent %d versions of %d rows", again, rows)
	}
}

func TestAnOwnerFromOldDisksSendsNothingTwiceWhileItIsCutOff(t *testing.T) {
	t.Parallel()
	for _, job := range []string{"tumbling", "session"} {
		s := newScript(t, job, topics)
		s.half()
		s.drain(s.a, nil)
		s.a.close()
		old := vfs.NewMem()
		if _, err := vfs.Clone(s.a.fs, old, "store", "store"); err != nil {
			t.Fatal(err)
		}
		s.a.open()
		had := s.outbox(s.a).Full
		s.settle()
		s.a.close()
		s.a.fs = old
		s.a.open()
		s.setCut(true)
		before := len(s.sent())
		s.a.request(s.v1) // so that it opens the sink
		s.drain(s.a, func() bool { return s.a.runners[s.v1.id].attempts.replaced })
		s.setCut(false)
		s.read(s.v1) // before any sink diff
		s.settle()
		s.check()
		for _, x := range s.sent()[before:] {
			twice := slices.ContainsFunc(s.sent()[:before], func(y simSent) bool { return x.row == y.row && x.rank == y.rank })
			if twice || x.row.end > had {
				t.Errorf("%s: the old disks had sent up to %d, and the sink gets again: %v", job, had, x)
			}
		}
	}
}

func TestHiddenRowsOfADeposedOwnerAreRetractedWithoutARepair(t *testing.T) {
	t.Parallel()
	for name, heal := range map[string]func(s simScript){
		"the news comes while a batch is open": func(s simScript) {
			s.drain(s.b, func() bool { return s.b.flying[s.v1.id] != nil })
			s.setCut(false)
		},
		"the shard goes back before the news comes": func(s simScript) {
			s.drain(s.b, nil)
			s.setCut(false)
			s.flip()
		},
	} {
		for _, known := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, and the topic is known to be unreadable: %t", name, known), func(t *testing.T) {
				s := newScript(t, "having", writeOnlyTopics)
				if known {
					s.a.askToCompare(s.v1.id)
				}
				s.drain(s.a, nil)
				s.takeOver()
				s.drain(s.b, nil)
				for s.a.take(s.v1, s.a) {
				}
				s.hurry(s.a, s.v1)
				s.drain(s.a, nil)
				s.cut = false // only records cross
				s.read(s.v1)
				s.cut = true
				heal(s)
				s.settle()
				s.check()
			})
		}
	}
}

// Of a thousand runs, only these have these orders.
func TestSinksEqualTheQueryAfterRareHistories(t *testing.T) {
	t.Parallel()
	t.Run("the epoch rises before a sweep", func(t *testing.T) { runSeed(t, "stages every region", takeovers, writeOnlyTopics, 4) })
	t.Run("a generation is corrected above its cursor", func(t *testing.T) { runSeed(t, "stages every region", takeovers, topics, 10) })
	for _, seed := range []uint64{13, 18, 27} {
		t.Run("a switch reaches the former owner during a flip", func(t *testing.T) { runSeed(t, "early session", forward, topics, seed) })
	}
}
