package coordinator

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
)

type topicsByName = map[string]log.Topic

func loadJob(t *testing.T, file string) *plan.Plan {
	t.Helper()
	j, err := job.LoadJob("job.yaml", []byte(file))
	if err != nil {
		t.Fatal(err)
	}
	return j
}

// lookupJob reads the topics events and users.
func lookupJob(t *testing.T, members, ofTable string) *plan.Plan {
	return loadJob(t, fmt.Sprintf(`{name: lookup, %s retention: 1h, join: {lookup: u}, select: {n: u.n}, sources: [
		{as: e, topic: events, format: json, time: ts, key: [id]},
		{as: u, topic: users, %s table: true, format: json, envelope: upsert, time: ts, key: [id]}]}`, members, ofTable))
}

// twoRegions returns region a, whose coordinator acts only in look. Region b does not answer if there is nil.
func twoRegions(t *testing.T, here, there topicsByName) *fixture {
	f := newFixture(t, "b")
	f.logs.topics = here
	f.c.o.Look = 0
	f.c.warnings.clear()
	f.c.told = make([]told, f.shards.Shards())
	f.c.level = make([]upToDate, f.shards.Shards())
	if there != nil {
		b := New(Options{Region: "b", Logs: &fakeLogs{topics: there}})
		f.c.o.Elsewhere = func(ctx context.Context, topics []string) []RegionTopics {
			return []RegionTopics{DecodeTopics("b", b.Topics(ctx, topics))}
		}
	}
	return f
}

func (f *fixture) look(times int) {
	for range times {
		f.c.reconcile(f.t.Context())
	}
}

type silentLogs struct{ *fakeLogs }

func (silentLogs) Describe(context.Context, ...string) (topicsByName, error) {
	return nil, errors.New("timeout")
}

func TestARegionGoesWithoutATopicOnlyOnProof(t *testing.T) {
	exists, denied := log.Topic{Partitions: 2}, log.Topic{Refused: errors.New("denied")}
	both := topicsByName{"events": exists, "users": exists}
	for name, c := range map[string]struct {
		here, there      topicsByName
		members, ofTable string
		before           func(*fixture)
		sources          int    // -1: the region is not declared
		shown            string // by job show
	}{
		"it is elsewhere":           {here: topicsByName{"events": exists}, there: both, sources: 2},
		"each region has one":       {here: topicsByName{"events": exists}, there: topicsByName{"users": exists}, sources: 2},
		"its original is elsewhere": {here: topicsByName{"events": exists}, there: both, ofTable: "copy: all,", sources: 2},
		"all are elsewhere":         {there: both, shown: "only in other regions"},
		"it is nowhere":             {here: topicsByName{"events": exists}, there: topicsByName{"events": exists}, sources: -1, shown: "users does not exist"},
		"no region answers":         {here: topicsByName{"events": exists}, sources: -1, shown: "users does not exist"},
		"it is denied here":         {here: topicsByName{"events": exists, "users": denied}, there: both, sources: -1, shown: "denied"},
		"it is denied there":        {here: topicsByName{"events": exists}, there: topicsByName{"users": denied}, sources: -1, shown: "users does not exist"},
		"its copy is not made yet":  {here: both, there: both, ofTable: "copy: all,", sources: -1, shown: "all does not exist"},
		"the job is regional":       {here: topicsByName{"events": exists}, there: both, members: "scope: region,", sources: -1, shown: "users does not exist"},
		"the log is silent":         {there: both, sources: -1, shown: "timeout", before: func(f *fixture) { f.c.o.Logs = silentLogs{f.logs} }},
		"a job writes to it": {here: topicsByName{"events": exists}, there: both, sources: -1, shown: "users does not exist", before: func(f *fixture) {
			f.apply("emit: {from: owner, sinks: [{kafka: {topic: users}}]}")
		}},
		"it was deleted": {here: topicsByName{"events": exists, "users": exists}, there: both, sources: -1, shown: "events does not exist", before: func(f *fixture) {
			f.apply("")
			f.look(1)
			delete(f.logs.topics, "events")
		}},
		"a lost region has read it": {here: topicsByName{"users": exists}, sources: 2, before: func(f *fixture) {
			id, s := f.apply(""), crdt.Source{Region: "b", Topic: "events"}
			f.look(1)
			f.propose(&shard.AddSources{Generation: id, Origin: "b", Sources: []crdt.SourcePoint{{Source: s, Point: crdt.FirstPoint(s, 0)}}})
		}},
	} {
		t.Run(name, func(t *testing.T) {
			f := twoRegions(t, c.here, c.there)
			if c.before != nil {
				c.before(f)
			}
			id := f.enter(lookupJob(t, c.members, c.ofTable))
			f.acceptLoss("lookup")
			if f.look(1); f.sources(id) != -1 {
				t.Error("one look was enough")
			}
			if f.look(2); f.sources(id) != c.sources {
				t.Errorf("%d sources, want %d", f.sources(id), c.sources)
			}
			if warning, causes := f.c.ReadsNothing(id); (warning == "") != (c.shown == "") || !strings.Contains(fmt.Sprint(warning, causes), c.shown) {
				t.Errorf("job show has %q and %q, want %q", warning, causes, c.shown)
			}
		})
	}
}

func TestARegionWithoutSourcesReadsATopicThatAppears(t *testing.T) {
	f := twoRegions(t, topicsByName{}, topicsByName{"events": {Partitions: 1}})
	id := f.apply("")
	if f.look(3); f.sources(id) != 0 || len(f.c.Warnings(id)) > 0 {
		t.Errorf("%d sources, %q", f.sources(id), f.c.Warnings(id))
	}
	declares := func(c shard.Command) bool { _, ok := c.(*shard.AddSources); return ok }
	if !slices.ContainsFunc(Everything(f.c.catalog(), 0, "a"), declares) {
		t.Error("a shard on another node is not told")
	}
	f.logs.set("events", log.Topic{Partitions: 3})
	if f.look(1); f.sources(id) != 3 {
		t.Errorf("%d sources of the new topic", f.sources(id))
	}
}

func TestCheckTellsOfTheTopicsOfAllRegions(t *testing.T) {
	exists := log.Topic{Partitions: 1}
	both, events := topicsByName{"events": exists, "users": exists}, topicsByName{"events": exists}
	for want, c := range map[string]struct{ here, there topicsByName }{
		"users exists only in a: b reads the job's other topics": {both, events},
		"users exists only in b: a reads the job's other topics": {events, both},
		"users exists only in a: b reads nothing":                {both, topicsByName{}},
		"users does not exist in a":                              {events, events},
		"users can't be looked at in b":                          {both, topicsByName{"events": exists, "users": {Refused: errors.New("denied")}}},
		"users is compacted in b":                                {both, topicsByName{"events": exists, "users": {Partitions: 1, Compacted: true}}},
	} {
		warnings, err := twoRegions(t, c.here, c.there).c.Check(t.Context(), lookupJob(t, "", ""))
		got := strings.Join(warnings, "\n")
		if err != nil || !strings.Contains(got, want) || strings.Contains(got, "no window closes") != strings.Contains(want, "does not exist") {
			t.Errorf("got %q and %v, want %q", got, err, want)
		}
	}
	f := twoRegions(t, events, both)
	f.enter(lookupJob(t, "", ""))
	f.look(2)
	if warnings, err := f.c.Check(t.Context(), lookupJob(t, "", "")); err != nil || len(warnings) > 0 {
		t.Errorf("a running job gets %q and %v", warnings, err)
	}
}

func TestTheFirstApplyNamesTopicsWhoseRetentionLimitsChanges(t *testing.T) {
	counts := func(members string) *plan.Plan {
		return loadJob(t, "{name: n, "+members+", sources: [{topic: events, format: json, time: ts, key: [k], aggregates: {n: count()}}]}")
	}
	week := log.Topic{Partitions: 1, Retention: 7 * keyspace.Day}
	trimmed, kept := topicsByName{"events": week, "users": week}, topicsByName{"events": {Partitions: 1}}
	for name, c := range map[string]struct {
		job            *plan.Plan
		here, there    topicsByName
		archived, runs bool
		want           string
	}{
		"a lifetime total":    {job: counts("window: {global: true}"), here: trimmed, there: trimmed, want: "events (7d)"},
		"in the other region": {job: counts("window: {global: true}"), here: kept, there: trimmed, want: "events (7d)"},
		"a long window":       {job: counts("window: {tumbling: 30d}"), here: trimmed, want: "events (7d)"},
		"a table":             {job: lookupJob(t, "", ""), here: trimmed, want: "users (7d)"},
		"a compacted table":   {job: lookupJob(t, "", "copy: all,"), here: trimmed},
		"a short window":      {job: counts("window: {tumbling: 1d}"), here: trimmed},
		"a short ttl":         {job: counts("window: {global: true}, ttl: 1d"), here: trimmed},
		"no state":            {job: loadJob(t, "{name: n, select: {k: k}, sources: [{topic: events, format: json, time: ts}]}"), here: trimmed},
		"no limit":            {job: counts("window: {global: true}"), here: kept},
		"an archive":          {job: counts("window: {global: true}"), here: trimmed, archived: true},
		"a running job":       {job: counts("window: {global: true}"), here: trimmed, runs: true},
	} {
		f := twoRegions(t, c.here, c.there)
		f.c.o.Archived = c.archived
		if c.runs {
			f.enter(c.job)
		}
		warnings, err := f.c.Check(t.Context(), c.job)
		_, note, _ := strings.Cut(strings.Join(warnings, "\n"), "the retention of ")
		if got, _, _ := strings.Cut(note, " will limit"); err != nil || got != c.want {
			t.Errorf("%s: got %q and %v, want %q", name, got, err, c.want)
		}
	}
}
