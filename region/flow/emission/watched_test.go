package emission

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
)

// twoTopics is an outlet to two topics that keeps its cursor when they lose rows. Its extent is the number of rows in the second.
type twoTopics struct {
	mu     sync.Mutex
	rows   [2][]rows.Row
	cursor string
	lost   bool
	notify func()
}

func (s *twoTopics) locked(do func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	do()
}

func (s *twoTopics) Open(context.Context, emit.Spec) (emit.Outlet, error) { return s, nil }
func (s *twoTopics) Close()                                               {}

func (s *twoTopics) Cursors(context.Context) (found []string, _ error) {
	s.locked(func() { found = []string{s.cursor} })
	return found, nil
}

func (s *twoTopics) Write(_ context.Context, rows []rows.Row) error {
	s.locked(func() {
		for _, row := range rows {
			for place := range s.rows {
				if !row.IntactIn(place) {
					s.rows[place] = append(s.rows[place], *row.Clone())
				}
			}
		}
	})
	return nil
}

func (s *twoTopics) Commit(_ context.Context, cursor string) error {
	s.locked(func() { s.cursor, s.lost = cursor, false })
	return nil
}

func (s *twoTopics) Watch(extent string, notify func()) (loss error) {
	had, _ := strconv.Atoi(extent)
	s.locked(func() {
		s.notify = notify
		if s.lost || had > len(s.rows[1]) {
			loss = errors.New("rows are gone")
		}
	})
	return loss
}

func (s *twoTopics) Lost() (lost bool) {
	s.locked(func() { lost = s.lost })
	return lost
}

func (s *twoTopics) Extent() (extent string) {
	s.locked(func() { extent = strconv.Itoa(len(s.rows[1])) })
	return extent
}

func (s *twoTopics) Read(_ context.Context, spec emit.Spec) (emit.Target, error) {
	target := topicCopy{}
	s.locked(func() { target.rows = slices.Clone(s.rows[strings.Count(spec.Sinks[0].Target(), "second")]) })
	return target, nil
}

type topicCopy struct{ rows []rows.Row }

func (topicCopy) History() bool { return false } // so no other region is read
func (topicCopy) Close()        {}

func (t topicCopy) Scan(_ context.Context, _ int64, see func(*emit.Held) error) (err error) {
	for _, row := range t.rows {
		err = errors.Join(err, see(&emit.Held{Row: row, Epoch: 1, Sum: 1}))
	}
	return err
}

func (topicCopy) Expect(_ context.Context, rows []rows.Row) ([]emit.Expected, error) {
	return slices.Repeat([]emit.Expected{{Sum: 1, Kept: true}}, len(rows)), nil
}

func TestOnlyTheTopicThatHasLostRowsGetsThemAgain(t *testing.T) {
	for _, newLeader := range []bool{false, true} {
		m := &running{machine: newMachineOf(t, withSinks(file, "{kafka: {topic: first}}", "{kafka: {topic: second}}"))}
		s := new(twoTopics)
		lead := func() (stop func()) {
			return clock.Beside(t.Context(), func(ctx context.Context) { New(Config{Replica: m.machine, Sinks: s}).Run(ctx, nil) })
		}
		counts := func() (text string) {
			s.locked(func() { text = fmt.Sprint(len(s.rows[0]), len(s.rows[1])) })
			return text
		}
		stop := lead()
		m.window(10)
		m.window(20)
		m.awaitSent(sinks.KafkaKind, 20)
		if newLeader {
			stop()
			s.rows[1] = s.rows[1][:1]
			stop = lead()
		} else {
			s.locked(func() {
				s.rows[1], s.lost = s.rows[1][:1], true
				s.notify()
			})
		}
		await(t, "the second topic is repaired", func() bool { return strings.HasSuffix(counts(), " 2") })
		stop()
		if got := counts(); got != "2 2" {
			t.Errorf("the topics have %s rows", got)
		}
	}
}

func TestAFormerOwnerAsksForARepairWhenItsTopicLosesRows(t *testing.T) {
	m := &running{machine: newMachineOf(t, withSinks(file, "{kafka: {topic: first}}", "{kafka: {topic: second}}"))}
	s, asked := new(twoTopics), make(chan struct{}, 1)
	e := New(Config{Replica: m.machine, Sinks: s, AskOwner: func(context.Context, crdt.GenerationID, string) error {
		clock.Wake(asked)
		return nil
	}})
	defer clock.Beside(t.Context(), func(ctx context.Context) { e.Run(ctx, nil) })()
	m.window(10)
	m.awaitSent(sinks.KafkaKind, 10)
	m.change(election.Command{Kind: election.Promise, Epoch: m.State().Epoch().Next(2)})
	s.locked(func() { s.notify = nil })
	await(t, "the former owner watches", func() (watches bool) {
		s.locked(func() { watches = s.notify != nil })
		return watches
	})
	if len(asked) > 0 {
		t.Error("it asks without a loss")
	}
	s.locked(func() {
		s.rows[1], s.lost = nil, true
		s.notify()
	})
	await(t, "it asks", func() bool { return len(asked) > 0 })
}

func TestARestoredRegionWaitsForItsFeedersBeforeItRepairsAppends(t *testing.T) {
	var p replay
	began := time.Now()
	waits := func(read uint64, after time.Duration) bool { return p.goesOn(read, 5, feedWithin, began.Add(after)) }
	if !waits(1, 0) || !waits(5, time.Second) || !waits(9, feedWithin) || waits(9, time.Second+feedWithin) {
		t.Error("the wait does not begin when the records are read")
	}
}

// Builds that know no extent cut a cursor at its Beginning, and scan three numbers after tellsSign.
func TestAnExtentStandsWhereEarlierBuildsIgnoreIt(t *testing.T) {
	c := cursor{Epoch: 1, N: 2, Index: 3, Tells: true, Sent: 4, Count: 5, Read: 6, Beginning: 7, Extent: "a-_B"}
	if read, err := parseCursor(c.String()); err != nil || read != c || c.String() != "1 1 0 2 3 @ 4 5 6 ~ a-_B ^ 7" {
		t.Errorf("%q is read as %+v: %v", c, read, err)
	}
}
