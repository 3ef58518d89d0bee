package emission

import (
	"context"
	"errors"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/rows"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// namedTopics is an outlet to the topics that it is opened with.
type namedTopics struct {
	twoTopics
	open       []sinks.Sink
	rowsOf     map[string][]rows.Row
	unreadable bool
}

func (s *namedTopics) Open(_ context.Context, spec emit.Spec) (emit.Outlet, error) {
	s.locked(func() { s.open = spec.Sinks })
	return s, nil
}

func (s *namedTopics) Write(_ context.Context, rows []rows.Row) error {
	s.locked(func() {
		for _, row := range rows {
			for place, sink := range s.open {
				if !row.IntactIn(place) {
					s.rowsOf[sink.Target()] = append(s.rowsOf[sink.Target()], *row.Clone())
				}
			}
		}
	})
	return nil
}

func (s *namedTopics) Read(_ context.Context, spec emit.Spec) (emit.Target, error) {
	if s.unreadable {
		return nil, errors.Join(emit.ErrUnreadable, errors.New("not allowed"))
	}
	target := topicCopy{}
	s.locked(func() { target.rows = slices.Clone(s.rowsOf[spec.Sinks[0].Target()]) })
	return target, nil
}

func (s *namedTopics) ends(topic string) (ends []int64) {
	s.locked(func() { ends = lists.Map(s.rowsOf[topic], func(row rows.Row) int64 { return row.End }) })
	return ends
}

func TestAnAddedTopicGetsAllRowsAndTheOthersNoneAgain(t *testing.T) {
	const first, second = "{kafka: {topic: first}}", "{kafka: {topic: second}}"
	for name, c := range map[string]struct {
		sinks      []string
		unreadable bool
		firstGets  []int64
	}{
		"after the other":  {sinks: []string{first, second}, firstGets: []int64{30}},
		"before the other": {sinks: []string{second, first}, firstGets: []int64{30}},
		"in its place":     {sinks: []string{second}},
		"unreadable":       {sinks: []string{first, second}, unreadable: true, firstGets: []int64{30}},
	} {
		t.Run(name, func(t *testing.T) {
			m := &running{machine: newMachineOf(t, withSinks(file, first))}
			s := &namedTopics{rowsOf: map[string][]rows.Row{}, unreadable: c.unreadable}
			defer clock.Beside(t.Context(), func(ctx context.Context) { New(Config{Replica: m.machine, Sinks: s}).Run(ctx, nil) })()
			m.window(10)
			m.window(20)
			m.awaitSent(sinks.KafkaKind, 20)
			s.locked(func() { delete(s.rowsOf, "first") }) // as its retention would

			m.update(withSinks(file, c.sinks...))
			await(t, "the topic is filled", func() bool { return m.outbox(sinks.KafkaKind).Unfilled == 0 })
			m.window(30)
			m.awaitSent(sinks.KafkaKind, 30)
			if old, added := s.ends("first"), s.ends("second"); !slices.Equal(old, c.firstGets) || !slices.Equal(added, []int64{10, 20, 30}) {
				t.Errorf("the old topic gets the windows %v, and the added one %v", old, added)
			}
			if o := m.outbox(sinks.KafkaKind); o.PendingRepair.Owed() || o.Unreadable {
				t.Errorf("the outbox is left with %+v", o.Repairs)
			}
		})
	}
}

func TestATopicIsFilledByWhoeverOwnsTheShardNext(t *testing.T) {
	t.Parallel()
	m := &running{machine: newMachineOf(t, file)}
	m.own(2<<16 | 2)
	m.update(withSinks(file, kafkaSink, "{kafka: {topic: second}}"))
	m.update(withSinks(file, "{kafka: {topic: third}}", "{kafka: {topic: second}}", kafkaSink))
	o := m.outbox(sinks.KafkaKind)
	if o.Unfilled != 0b011 || !o.MustAskToFill() || o.PendingRepair.Causes.Has(outbox.Added) {
		t.Errorf("a region that does not send has the unfilled topics %b, and %+v", o.Unfilled, o.PendingRepair)
	}
}
