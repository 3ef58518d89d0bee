package coordinator

import (
	"context"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/plan"
)

// This test goes by the topics that MirrorMaker 2 (4.3.1) makes in the cluster that it copies to, and by its notes there.
func TestTopicsThatMirrorMakerCopiesAreWarnedOf(t *testing.T) {
	maker := []string{"heartbeats", "mm2-configs.us-east.internal", "mm2-offsets.us-east.internal", "mm2-status.us-east.internal",
		"us-east.checkpoints.internal", "us-east.heartbeats", "rides"}
	from := []string{"us-east"}
	noted := MirrorMaker{From: from, Whole: true, Copies: []MirrorMakerCopy{{"us-east", "heartbeats"}, {"us-east", "rides"}}}
	other := MirrorMaker{From: []string{"dc7"}, Whole: true, Copies: []MirrorMakerCopy{{"dc7", "rides"}}}
	for name, c := range map[string]struct {
		topic string
		names []string
		maker MirrorMaker
		want  string
	}{
		"no mirror":                       {"rides", []string{"rides"}, MirrorMaker{Whole: true}, ""},
		"a name with a dot":               {"city.rides", []string{"city.rides", "other"}, MirrorMaker{Whole: true}, ""},
		"a copy of a topic that is there": {"us-east.rides", []string{"rides", "us-east.rides"}, MirrorMaker{Whole: true}, "name rides instead"},
		"notes unknown, own names":        {"rides", maker, MirrorMaker{From: from}, "MirrorMaker 2 copies topics of us-east to eu-west: if it writes to rides"},
		"notes unknown, default policy":   {"rides", append([]string{"us-east.rides"}, maker...), MirrorMaker{From: from}, ""},
		"notes unknown, a copy":           {"us-east.pings", append([]string{"us-east.pings"}, maker...), MirrorMaker{From: from}, "topic us-east.pings is a copy of us-east's pings by its name"},
		"identity policy":                 {"rides", maker, noted, "MirrorMaker 2 writes us-east's rides to rides of eu-west (IdentityReplicationPolicy)"},
		"a topic that is not copied":      {"pings", append([]string{"pings"}, maker...), noted, ""},
		"default policy, another region":  {"rides", append([]string{"us-east.rides"}, maker...), noted, "if us-east is lost, eu-west can't go on with its rides"},
		"default policy, another cluster": {"rides", []string{"rides", "dc7.rides"}, other, ""},
		"another separator":               {"rides", []string{"rides", "dc7_rides"}, other, ""},
		"a copy":                          {"us-east.rides", append([]string{"us-east.rides"}, maker...), noted, "topic us-east.rides is a copy of us-east's rides: MirrorMaker 2 repeats"},
	} {
		j := plan.New(plan.Plan{Stages: []*plan.Stage{{Inputs: []plan.Input{{Topic: c.topic}, {Topic: c.topic}}, Body: &plan.Windows{}}}})
		got := strings.Join(copied(j, c.names, c.maker, "eu-west", []crdt.RegionID{"eu-west", "us-east"}), "\n")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") || strings.Contains(got, "\n") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}

func TestCopiesThatWouldCountTwiceRejectAJobAndStopARunningOne(t *testing.T) {
	f := newFixture(t, "b")
	f.c.o.Members = []crdt.RegionID{"a", "b"}
	elsewhere := map[string]log.Topic{}
	f.c.o.Elsewhere = func(context.Context, []string) []RegionTopics {
		return []RegionTopics{{Region: "b", Topics: elsewhere}}
	}
	f.logs.set("events", log.Topic{ID: log.TopicID{1}, Partitions: 3})
	id := f.apply("")
	stop := f.run()
	f.await("sources", func() bool { return f.sources(id) == 3 })
	stop()
	j := f.shards.State(0).Generation(id).Plan
	for _, c := range []struct {
		from       string
		partitions int32 // of the topic in the other region
		rejected   bool
		stopped    int
	}{{"dc7", 0, false, 0}, {"dc7", 1, true, 3}, {"b", 0, true, 3}} {
		f.logs.maker = MirrorMaker{From: []string{c.from}, Whole: true, Copies: []MirrorMakerCopy{{c.from, "events"}}}
		elsewhere["events"] = log.Topic{Partitions: c.partitions}
		if _, err := f.c.Check(t.Context(), j); (err != nil) != c.rejected || (c.rejected && !strings.Contains(err.Error(), "IdentityReplicationPolicy")) {
			t.Errorf("%+v: the check gives %v", c, err)
		}
		f.c.stopDoubled(t.Context())
		if got := f.c.catalog().Stopped(id); len(got) != c.stopped {
			t.Errorf("%+v: it has stopped %v", c, got)
		}
	}
}
