package peer

import (
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const countJob = `name: count
sources:
  - {topic: events, format: json, time: {field: ts, unit: ms}, key: {k: k}, aggregates: {n: count()}}
window: {tumbling: 1s}
`

// statesOf returns the states of region b's shard at the indexes from 0: it gets a job, a source of region a, and three Advances.
func statesOf(t *testing.T) (*shard.Config, []*shard.State) {
	fatal := func(err error) { t.Error(err) }
	store, err := keyspace.Open(keyspace.Options{Dir: "store", FS: vfs.NewMem(), Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	m, err := shard.Open(shard.Options{Config: shard.Config{Self: "b", Regions: []crdt.RegionID{"a", "b"}, Shards: 1}, Store: store, Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	id, src, link := catalog.GenerationOf(1, 1), source("a", 0), &packedLink{at: crdt.Frontier{}}
	commands := []shard.Command{
		&shard.AddGeneration{ID: id, Name: "count", File: []byte(countJob)},
		&shard.AddSources{Generation: id, Origin: "a", Sources: []crdt.SourcePoint{{Source: src, Point: crdt.FirstPoint(src, 0)}}},
	}
	for range 3 {
		commands = append(commands, &shard.Advance{Advance: crdt.Advance{Generation: id, Origin: "a", Ranges: []crdt.Range{link.step(src, 1)}}})
	}
	states := []*shard.State{m.State()}
	for i, c := range commands {
		if res, _ := m.Apply(uint64(i+1), shard.Encode(c)).(shard.Result); res.Code != shard.Applied {
			t.Errorf("a %T: %+v", c, res)
		}
		states = append(states, m.State())
	}
	if err := m.Close(); err != nil {
		t.Fatal(err)
	}
	return m.Config(), states
}

func TestASummaryWaitsOnlyIfNothingButEchoesHasChangedIt(t *testing.T) {
	cfg, states := statesOf(t)
	for name, c := range map[string]struct {
		told, now uint64
		echoes    []uint64
		before    func(*Summary)
		waits     bool
	}{
		"echoes":                {told: 2, now: 5, echoes: []uint64{3, 4, 5}, waits: true},
		"told in their midst":   {told: 4, now: 5, echoes: []uint64{3, 4, 5}, waits: true},
		"told of the other one": {told: 4, now: 5, echoes: []uint64{3, 5}, waits: true},
		"no change":             {told: 5, now: 5, echoes: []uint64{3, 4, 5}},
		"no echoes":             {told: 2, now: 3},
		"another one first":     {told: 2, now: 5, echoes: []uint64{4, 5}},
		"another one between":   {told: 2, now: 5, echoes: []uint64{3, 5}},
		"another one last":      {told: 2, now: 5, echoes: []uint64{3, 4}},
		"the floor has fallen":  {told: 4, now: 5, echoes: []uint64{5}, before: func(s *Summary) { s.Floor = crdt.MaxTime }},
		"other rows are shown":  {told: 4, now: 5, echoes: []uint64{5}, before: func(s *Summary) { s.Shown++ }},
		"other rows are sent":   {told: 4, now: 5, echoes: []uint64{5}, before: func(s *Summary) { s.Sent++ }},
	} {
		var run echoRun
		for _, index := range c.echoes {
			run.add(index)
		}
		told := summaryOf(states[c.told], states[c.told].Generations()[0], cfg.Self, nil)
		if c.before != nil {
			c.before(told)
		}
		if got := run.canWait(cfg, summaries{list: []*Summary{told}, index: c.told}, states[c.now]); got != c.waits {
			t.Errorf("%s: the summary waits: %t", name, got)
		}
	}
}
