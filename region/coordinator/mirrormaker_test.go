package coordinator

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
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
		j := &job.Job{Inputs: []job.Input{{Topic: c.topic}, {Topic: c.topic}}}
		got := strings.Join(copied(j.Plan(), c.names, c.maker, "eu-west", []crdt.RegionID{"eu-west", "us-east"}), "\n")
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") || strings.Contains(got, "\n") {
			t.Errorf("%s: %q, want %q", name, got, c.want)
		}
	}
}
