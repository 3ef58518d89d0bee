package sinks

import (
	"fmt"
	"regexp"
	"slices"
	"testing"
)

func TestEveryDescriptorIsComplete(t *testing.T) {
	name := regexp.MustCompile(`^[a-z][a-z0-9_]*$`) // a space would end the kind in an outlet's name
	for _, k := range Kinds {
		if !name.MatchString(k.Name) || Named(k.Name) != k || k.parse == nil {
			t.Errorf("%q needs a plain name of its own, and a parser", k.Name)
		}
		if k.BlocksReaders && !k.Transactional {
			t.Errorf("%s has no transactions that readers could wait for", k.Name)
		}
		if len(k.Settings) > 0 && !slices.Contains(k.Settings, region) {
			t.Errorf("the targets of %s can't name their region", k.Name)
		}
		names := []string{"name"}
		for i, s := range k.Settings {
			if !name.MatchString(s.Name) || slices.Contains(names, s.Name) || s.Form == 0 || s.Optional == (i == 0) {
				t.Errorf("%s: setting %+v needs a name of its own and a form; the first one alone is required, since dev --target gives no other", k.Name, s)
			}
			names = append(names, s.Name)
		}
	}
}

// Shards store the names of outlets, and every replica must treat a failed batch alike.
func TestReleasedKindsKeepWhatShardsActOn(t *testing.T) {
	for _, c := range []struct {
		sink Sink
		want string
	}{
		{KafkaSink{Topic: "out"}, "kafka, exposes false"},
		{PostgresSink{Database: "db", Table: "t"}, "postgres db/t, exposes false"},
		{MySQLSink{Server: "db", Table: "t"}, "mysql db/t, exposes false"},
		{FilesSink{Store: "lake", Path: "p"}, "files lake/p, exposes false"},
		{WebhookSink{Endpoint: "hook"}, "webhook hook, exposes true"},
		{PulsarSink{Namespace: "bus", Topic: "t"}, "pulsar bus/t, exposes true"},
		{ValkeySink{Server: "cache", Prefix: "p"}, "valkey cache/p, exposes true"},
		{ValkeySink{Server: "cache", Prefix: "p", Windows: true}, "valkey cache/p/windows, exposes true"},
	} {
		outlet := OutletOf(c.sink)
		if got := fmt.Sprintf("%s, exposes %t", outlet, Exposes(outlet)); got != c.want {
			t.Errorf("%s; want %s", got, c.want)
		}
	}
}
