package migrate

import (
	"errors"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/migrate/migratetest"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

const jobFile = `name: totals
sources:
  - topic: orders
    format: json
    time: {field: ts}
    key: {city: upper(city)}
    aggregates: {orders: count(), oldest: first(id), newest: last(sku), dearest: max(price), ids: distinct(id)}
window: {global: true}
`

// entries returns entries with some epochs, from a position on.
func entries(from uint64, epochs ...uint64) (list []catalog.Entry) {
	for i, epoch := range epochs {
		list = append(list, catalog.Entry{Epoch: epoch, Position: from + uint64(i)})
	}
	return list
}

func TestACatalogYieldsOnlyToAHigherEpoch(t *testing.T) {
	own := entries(1, 1, 1, 2)
	for name, c := range map[string]struct {
		copied []catalog.Entry
		want   uint64
	}{
		"a repetition":           {entries(1, 1, 1), 0},
		"further entries":        {entries(3, 2, 3), 0},
		"a successor's":          {entries(2, 1, 3), 3},
		"from the start":         {entries(1, 3, 3), 1},
		"a predecessor's":        {entries(2, 1, 1, 1), 0},
		"without a common entry": {entries(3, 3), 0},
		"with a gap":             {append(entries(2, 1, 3), entries(5, 3)...), 0},
	} {
		if got := partsAt(own, c.copied); got != c.want {
			t.Errorf("%s: got %d, want %d", name, got, c.want)
		}
	}
}

func TestARenewedJobRemembersHowFarItsBatchesCame(t *testing.T) {
	renewed, other := crdt.GenerationID{1}, crdt.GenerationID{2}
	r := &replay{ending: shard.Ending{Renewed: map[crdt.GenerationID]map[string]shard.Batches{renewed: {}}}}
	for _, c := range []shard.Command{
		&outbox.Batch{Generation: renewed, N: 4, To: 60},
		&outbox.Batch{Generation: renewed, N: 5, To: 50},
		&outbox.Done{Generation: renewed, N: 5, Eager: true},
		&outbox.For{Outlet: "webhook", Command: &outbox.Batch{Generation: renewed, N: 2, To: -10}},
		&shard.Feeds{List: []*shard.Feed{{Generation: renewed}}},
		&shard.FeedDone{Generation: renewed},
	} {
		if !r.divert(c) {
			t.Errorf("%+v is applied", c)
		}
	}
	for _, c := range []shard.Command{&outbox.Batch{Generation: other}, &shard.Feed{Generation: other}, &outbox.Repair{Generation: renewed}, &shard.Horizon{Generation: renewed}} {
		if r.divert(c) {
			t.Errorf("%+v is skipped", c)
		}
	}
	if got := r.ending.Renewed[renewed]; got[""] != (shard.Batches{Last: 6, To: 60}) || got["webhook"] != (shard.Batches{Last: 2, To: -10}) {
		t.Errorf("got %+v", got)
	}
}

func TestWhichLogsNeedAConversion(t *testing.T) {
	raise := func(to uint32) shard.Command { return &shard.Raise{Format: to} }
	add := &shard.AddGeneration{Name: "old", File: []byte(jobFile)}
	for name, c := range map[string]struct {
		log  []shard.Command
		want bool
	}{
		"a founding":                      {[]shard.Command{raise(2), raise(format.Previous)}, false},
		"an earlier format":               {[]shard.Command{raise(format.Previous - 1)}, true},
		"a job before the raise":          {[]shard.Command{add, raise(format.Previous)}, true},
		"a dropped job before the raise":  {[]shard.Command{add, &shard.DropGeneration{}, raise(format.Previous)}, true},
		"an old job in the newest format": {[]shard.Command{raise(format.Newest), add}, false},
	} {
		h := newHistory()
		for _, command := range c.log {
			check(t, h.follow(0, shard.Encode(command)))
		}
		if h.needsConversion() != c.want {
			t.Errorf("%s: got %v", name, !c.want)
		}
	}
}

func TestTheAdviceNamesThePath(t *testing.T) {
	jobs := []Job{{Name: "totals", Rules: []string{"delivery", "time"}}}
	for want, s := range map[string]Survey{
		"format 12, so a rolling upgrade is not possible":        {Format: 12, Converts: true, Jobs: jobs},
		"not possible: totals (delivery, time). Either stop all": {Format: format.Previous, Converts: true, Jobs: jobs},
		"provided that the node is stopped gracefully":           {Format: format.Previous, Converts: true},
		"restart one node at a time":                             {Format: format.Previous},
		"has begun":                                              {Underway: true},
	} {
		if got := s.Advice(); !strings.Contains(got, want) {
			t.Errorf("%+v: got %q, want %q", s, got, want)
		}
	}
	if got := (Survey{}).Advice() + (Survey{Format: format.Newest}).Advice(); got != "" {
		t.Errorf("without an upgrade to make: %q", got)
	}
}

func TestOnlyARefusedBatchThatWasSentRenewsItsJob(t *testing.T) {
	type entry struct {
		command shard.Command
		code    shard.Code
	}
	refusedBatch := entry{&outbox.Batch{N: 4, To: 60}, shard.Refused}
	for name, c := range map[string]struct {
		log    []entry
		renews bool
	}{
		"a race":                 {[]entry{refusedBatch, {&outbox.Done{N: 3}, shard.Applied}}, false},
		"a second try":           {[]entry{refusedBatch, {&outbox.Batch{N: 4}, shard.Applied}, {&outbox.Done{N: 4}, shard.Refused}}, false},
		"a repeated end":         {[]entry{refusedBatch, {&outbox.Done{N: 2}, shard.Refused}}, false},
		"a batch that has ended": {[]entry{refusedBatch, {&outbox.Done{N: 4}, shard.Refused}}, true},
	} {
		r := &replay{refused: map[outboxName]*outbox.Batch{}, ending: shard.Ending{Renewed: map[crdt.GenerationID]map[string]shard.Batches{}}}
		for _, e := range c.log {
			r.followOutbox(e.command, e.code)
		}
		if got := r.ending.Renewed[crdt.GenerationID{}][""]; (got == shard.Batches{Last: 4, To: 60}) != c.renews {
			t.Errorf("%s: got %+v", name, r.ending.Renewed)
		}
	}
}

func TestOnlyTheNewestFormatRunsAJobWithARetiredRule(t *testing.T) {
	for _, c := range []struct {
		inForce, began uint32
		runs           bool
	}{{format.Previous, format.Previous, true}, {format.Previous, 1, false}, {format.Newest, 1, true}, {format.Previous - 1, format.Previous - 1, false}} {
		err := CheckJob(c.inForce, shard.StoredJob{Name: "totals", File: []byte(jobFile), Pinned: migratetest.PinsAt(c.began)})
		if errors.Is(err, shard.ErrOlder) == c.runs {
			t.Errorf("a job of format %d in format %d: %v", c.began, c.inForce, err)
		}
	}
}
