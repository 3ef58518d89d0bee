package groups

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log/kafka"
)

var histories = flag.Uint64("histories", 60, "how many random histories to play")

func TestNoRandomHistoryMakesAGroupSkipARow(t *testing.T) {
	for seed := range *histories {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w, c := newWorld(t, seed, []int{0, 5, 100}[seed%3]), newConsumer()
			at := w.us
			for range 300 {
				s := w.sites()[w.random.IntN(2)]
				switch n := w.random.IntN(100); {
				case n < 12:
					w.change(w.random.IntN(20))
				case n < 40:
					s.write(w.random.IntN(30))
				case n < 65:
					c.readPartition(at, w.random.IntN(len(at.topics[sinkTopic])), at.written-w.random.IntN(20))
				case n < 92:
					w.now = w.now.Add(time.Second)
					s.round()
					c.checkSkipped(s)
				case n < 94:
					at = s
				case n < 96:
					s.restart()
				case n < 99:
					s.down, s.other.down = n == 96, false
				default:
					s.recreate()
				}
			}
		})
	}
}

// eachForm runs a test for appends and for upserts, with several numbers of partitions. The consumer has caught up in us.
func eachForm(t *testing.T, test func(w *world, c *consumer)) {
	for seed, keys := range []int{0, 0, 0, 20, 20, 500} {
		t.Run(fmt.Sprint(keys, " keys"), func(t *testing.T) {
			w, c := newWorld(t, uint64(seed), keys), newConsumer()
			w.flow(100)
			c.finish(w.us, 0)
			w.pass(3)
			test(w, c)
		})
	}
}

func TestAGroupThatHasCaughtUpMovesBackAndForthWithoutRepeats(t *testing.T) {
	eachForm(t, func(w *world, c *consumer) {
		for _, to := range []*site{w.eu, w.us, w.eu, w.us} {
			to.wantState(Current)
			w.flow(100)
			c.finish(to, 0)
			w.pass(2)
			to.restart()
			w.pass(6)
			to.wantState(Local)
		}
	})
}

func TestALaggingGroupRepeatsOnlyItsLastBatch(t *testing.T) {
	for _, mirrored := range []int{0, 1} { // seconds for each batch: without any, the mirror is down
		eachForm(t, func(w *world, c *consumer) {
			for range 60 {
				w.change(30)
				w.us.write(30)
				w.eu.write(10) // it writes more versions of a key
				w.eu.write(20)
				w.pass(mirrored)
			}
			c.read(w.us, 1000)
			w.now = w.now.Add(time.Hour)
			w.eu.wantState(Stale)
			w.eu.restart()
			w.pass(3)
			w.eu.wantState(Current)
			c.checkSkipped(w.eu)
			c.finish(w.eu, 30)
		})
	}
}

func TestAFastGroupIsTranslatedWithoutReadingTheOrigin(t *testing.T) {
	w, c := newWorld(t, 1, 0), newConsumer()
	for second := range 14 {
		if second == 7 {
			w.us.fetched = 0
		}
		w.flow(1500)
		w.pass(1)
		c.read(w.us, len(w.changes))
	}
	if w.us.fetched > 0 {
		t.Errorf("%d records were fetched across regions", w.us.fetched)
	}
	c.finish(w.eu, 4*1500)
}

func TestAnIdleTopicCostsNothingAndStaysCurrent(t *testing.T) {
	eachForm(t, func(w *world, _ *consumer) {
		w.eu.barriers, w.us.fetched = 0, 0
		own := w.us.committed("app")
		w.pass(40)
		w.eu.wantState(Current)
		if w.eu.barriers > 0 || w.us.fetched > 0 || w.eu.mirror.held.Load() != 0 || !maps.Equal(own, w.us.committed("app")) {
			w.Errorf("%d barriers, %d records fetched, %d held, commits %v", w.eu.barriers, w.us.fetched, w.eu.mirror.held.Load(), w.us.committed("app"))
		}
	})
}

func TestAGroupThatCantBeMatchedIsStale(t *testing.T) {
	w, c := newWorld(t, 1, 0), newConsumer()
	w.eu.mirror.maxMatched = 100
	w.flow(100)
	c.finish(w.us, 0)
	w.flow(100)
	w.pass(40)
	w.eu.wantState(Stale)
	c.finish(w.eu, 100)
}

func TestTwoApplicationsWithOneNameKeepTheirOwnOffsets(t *testing.T) {
	eachForm(t, func(w *world, first *consumer) {
		second := &consumer{rows: maps.Clone(first.rows), newest: maps.Clone(first.newest)}
		for range 2 { // they assign their partitions themselves, so the group has no members
			w.flow(50)
			first.finish(w.us, 0)
			second.finish(w.eu, 0)
			w.pass(3)
		}
		for range 2 { // each is stopped for a while
			w.flow(50)
			second.finish(w.eu, 0)
			w.pass(10)
			w.flow(50)
			first.finish(w.us, 0)
			w.pass(10)
		}
		w.eu.wantState(Conflict)
		w.us.wantState(Conflict)
	})
}

func TestAConflictEndsByEitherRemedy(t *testing.T) {
	for _, remedy := range []func(*site){
		func(s *site) { delete(s.commits, "app") },
		func(s *site) { s.mirror.c.Overwrite = []string{"a*"} },
	} {
		eachForm(t, func(w *world, c *consumer) {
			w.us.members["app"] = true
			for _, s := range []*site{w.eu, w.us, w.eu} {
				w.flow(50)
				c.finish(s, 50)
				w.pass(3)
			}
			clear(w.us.members)
			w.pass(3)
			w.us.wantState(Conflict)
			remedy(w.us)
			w.pass(3)
			c.finish(w.us, 0)
		})
	}
}

func TestARewoundGroupIsRewoundInBothRegions(t *testing.T) {
	eachForm(t, func(w *world, _ *consumer) {
		for p := range w.us.topics[sinkTopic] {
			w.us.commit("app", p, kafka.Commit{})
		}
		w.eu.restart()
		w.pass(3)
		newConsumer().finish(w.eu, 0)
	})
}

func TestTranslatedOffsetsStayWithinTheTopicWhileTheOriginIsLost(t *testing.T) {
	for want, event := range map[int64]func(*site){0: (*site).recreate, 200: func(s *site) { s.start = 200 }} {
		w := newWorld(t, 1, 0)
		w.flow(100)
		newConsumer().finish(w.us, 0)
		w.pass(3)
		w.us.down = true
		event(w.eu)
		w.flow(1000)
		w.pass(2)
		mark := encodeMark(w.eu.mirror.mark())
		if got := w.eu.committed("app"); !got.are(slices.Repeat(offsets{want}, len(w.eu.topics[sinkTopic])), mark) {
			t.Errorf("the offsets are %v, want %d", got, want)
		}
	}
}

func TestCommitsThatOutliveTheirTopicAreNotTranslated(t *testing.T) {
	eachForm(t, func(w *world, c *consumer) {
		old := w.us.commits
		w.us.recreate()
		w.us.commits = old
		w.flow(1000)
		w.pass(10)
		c.finish(w.eu, 0)
	})
}

func TestCommitsThatOutliveTheirTopicDoNotCountWhenTheGroupMovesBack(t *testing.T) {
	eachForm(t, func(w *world, c *consumer) {
		w.flow(10)
		c.finish(w.eu, 0)
		old := w.us.commits
		w.us.recreate()
		w.us.commits = old
		w.flow(1000)
		w.pass(10)
		c.finish(w.us, 110)
	})
}

// moveToRecreatedTopic moves a consumer to eu, whose topic is recreated first. The mirror in us sees neither.
func moveToRecreatedTopic(w *world, c *consumer) {
	w.eu.recreate()
	w.flow(0)
	w.eu.passAlone(5)
	w.flow(50)
	c.finish(w.eu, 0)
	w.eu.passAlone(2)
}

func TestAGroupMovesBackFromATopicWhoseRecreationIsNoticedLate(t *testing.T) {
	eachForm(t, func(w *world, c *consumer) {
		moveToRecreatedTopic(w, c)
		w.us.mirror = w.us.term.open(w.us.mirror.Sink) // a restart, with all of its state stored
		w.pass(10)
		w.us.wantState(Current)
		c.finish(w.us, 0)
	})
}

func TestAMovedGroupsCommitsFromBeforeALossAreStale(t *testing.T) {
	for name, lose := range map[string]func(*world){
		"recreated again": func(w *world) {
			old := w.eu.commits
			w.eu.recreate()
			w.eu.commits = old
		},
		"only eu sees the truncation": func(w *world) {
			w.eu.truncate()
			w.eu.passAlone(1)
		},
		"only us sees the truncation": func(w *world) {
			w.us.passAlone(1)
			w.eu.truncate()
		},
	} {
		t.Run(name, func(t *testing.T) {
			eachForm(t, func(w *world, c *consumer) {
				moveToRecreatedTopic(w, c)
				lose(w)
				w.flow(1000)
				w.us.passAlone(10)
				c.checkSkipped(w.us)
				w.us.wantState(Stale)
				c.finish(w.us, 50)
			})
		})
	}
}

func TestAStoppedGroupStaysCurrentWithoutBeingMatchedAgain(t *testing.T) {
	w := newWorld(t, 1, 0)
	w.flow(100)
	newConsumer().finish(w.us, 0)
	for range 10 {
		w.flow(100)
		w.pass(1)
	}
	w.eu.restart()
	w.eu.mirror.maxMatched = 0
	w.pass(40)
	w.eu.wantState(Current)

	delete(w.us.commits, "app")
	w.now = w.now.Add(keepDeleted)
	w.pass(1)
	if len(w.eu.mirror.groups) > 0 {
		t.Error("a deleted group is kept")
	}
}

func TestAMoveOnUpsertsIsReportedToTheNodesOnce(t *testing.T) {
	eachForm(t, func(w *world, c *consumer) {
		from, to := w.us.committed("app").position(w.eu.mirror.origin), w.eu.committed("app").position(w.eu.mirror.local)
		w.us.down, w.eu.members["app"] = true, true
		w.eu.restart()
		w.pass(2)
		w.eu.wantState(Local)
		w.flow(10)
		c.finish(w.eu, 0)
		w.us.down = false
		w.pass(10)
		if want := []crossing{{from, to}}[:min(w.keys, 1)]; fmt.Sprint(w.eu.restated) != fmt.Sprint(want) || w.us.restated != nil {
			w.Errorf("restated in eu %v and in us %v, want %v in eu", w.eu.restated, w.us.restated, want)
		}
	})
}

func TestOneMirrorTranslatesTheChosenGroupsAndAnotherStandsBy(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newWorld(t, 1, 0)
		w.flow(10)
		for _, name := range []string{"app", "cache-1", "watershed-d-job"} {
			w.us.commit(name, 0, kafka.Commit{Offset: 1})
		}
		all, stop := Translators{w.eu.translator(), w.eu.translator()}, map[*Translator]func(){}
		for _, m := range all {
			m.c.Except = []string{"cache-*"}
			stop[m] = clock.Beside(t.Context(), m.Run)
		}
		for range all {
			clock.Sleep(t.Context(), 2*StaleAfter) // in virtual time
			synctest.Wait()
			w.now = time.Now()
			w.eu.wantState(Current)
			leading := lists.Filter(all, func(m *Translator) bool { return m.latest.Load() != nil })
			if len(leading) != 1 || len(w.eu.commits) != 1 {
				t.Fatalf("%d mirrors translate: %v", len(leading), w.eu.commits)
			}
			stop[leading[0]]()
		}
		if _, err := Read(t.Context(), w.eu, "d", "us", w.now.Add(time.Minute)); !strings.Contains(fmt.Sprint(err), "no mirror has translated") {
			t.Errorf("without a mirror: %v", err)
		}
	})
}

func TestCheckpointsAreThinnedByAge(t *testing.T) {
	var h history
	for second := range int64(3000) {
		h = append(h, checkpoint{Taken: time.Unix(second, 0)}).thinned(100)
	}
	for i := 1; i < len(h); i++ {
		if gap, age := h[i].Taken.Sub(h[i-1].Taken), h.newest().Taken.Sub(h[i].Taken); gap > time.Second+age/5 {
			t.Errorf("a gap of %v at the age of %v", gap, age)
		}
	}
	if len(h) != 100 || h[0].Taken.Unix() != 0 {
		t.Errorf("%d checkpoints from %v", len(h), h[0].Taken)
	}
}

func FuzzDecode(f *testing.F) {
	value, _ := encode(report{Groups: []record{{Status: Status{Group: "app", State: Current}}}})
	f.Add(value)
	f.Fuzz(func(t *testing.T, value []byte) {
		var r report
		if decode(value, &r) == nil && len(r.statuses(r.Written)) > len(r.Groups) {
			t.Error("more statuses than groups")
		}
	})
}
