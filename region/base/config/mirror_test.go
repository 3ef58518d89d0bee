package config

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
)

const smallMirror = `deployment: d
region: b
kafka: {brokers: ["127.0.0.1:4"]}
origins:
  - region: a
    kafka: {brokers: ["127.0.0.1:5"]}
topics: [t]
`

func TestAMarshalledMirrorConfigParsesToItself(t *testing.T) {
	m, err := ParseMirror("m.yaml", []byte(smallMirror))
	if err != nil {
		t.Fatal(err)
	}
	out, err := yaml.Marshal(m)
	if err != nil {
		t.Fatal(err)
	}
	again, err := ParseMirror("m.yaml", out)
	if err != nil || !reflect.DeepEqual(m, again) {
		t.Fatalf("%+v became %+v, %v", m, again, err)
	}
}

func TestAWrongMirrorConfigIsRefusedWithItsPlaceAndReason(t *testing.T) {
	for name, x := range map[string]struct{ old, with, want string }{
		"empty file":       {smallMirror, "", "m.yaml:1:1: the file is empty; expected a mirror's configuration"},
		"unknown field":    {"region: b", "region: b\nnode: n", `m.yaml:3:1: unknown field "node"`},
		"region":           {"region: b", "region: B", `region is "B"`},
		"own region":       {"region: a", "region: b", `m.yaml:5:13: origins[0].region repeats "b"`},
		"origin's name":    {"region: a", "region: a/b", `origins[0].region is "a/b"`},
		"no origin":        {"  - region: a\n    kafka: {brokers: [\"127.0.0.1:5\"]}\n", "  []\n", `origins is empty`},
		"origin's brokers": {"127.0.0.1:5", "nowhere", `origins[0].kafka.brokers[0] is "nowhere"`},
		"brokers":          {"127.0.0.1:4", "nowhere", `kafka.brokers[0] is "nowhere"`},
		"relay twice":      {"topics: [t]", "topics: [t]\nrelays: [{region: a, kafka: {brokers: [\"127.0.0.1:6\"]}}]", `relays[0].region repeats "a"`},
		"relay's brokers":  {"topics: [t]", "topics: [t]\nrelays: [{region: c, kafka: {brokers: [x]}}]", `relays[0].kafka.brokers[0] is "x"`},
		"nothing to copy":  {"topics: [t]", "topics: []", `topics is empty; expected topics, or endpoints`},
		"topic":            {"topics: [t]", "topics: [t, a b]", `topics[1] is "a b"`},
		"endpoint":         {"topics: [t]", "endpoints: [x]", `endpoints[0] is "x"`},
		"id":               {"topics: [t]", "topics: [t]\nhttp: x", `http is "x"`},
		"renewed":          {"  - region: a", "  - renewed: [{topic: t, id: abc}]\n    region: a", `origins[0].renewed[0].id is "abc"`},
		"interval":         {"topics: [t]", "topics: [t]\ninterval: 2m", `interval is 2m0s`},
		"heartbeat":        {"topics: [t]", "topics: [t]\nheartbeat: 1ms", `heartbeat is 1ms`},
		"replication":      {"topics: [t]", "topics: [t]\nreplication: -1", `replication is -1`},
		"archive's place":  {"topics: [t]", "topics: [t]\narchives: [{url: lake}]", `archives[0].url is not a directory`},
		"archive twice":    {"topics: [t]", "topics: [t]\narchives: [{url: /lake}, {url: /lake/}]", `archives[1].url is the same as that of an earlier archive`},
		"archive's topic":  {"topics: [t]", "topics: [t]\narchives: [{url: /lake, topics: [a/b]}]", `archives[0].topics[0] is "a/b"`},
		"log level":        {"topics: [t]", "topics: [t]\nlog: {level: loud}", `log.level is "loud"`},
	} {
		if !strings.Contains(smallMirror, x.old) {
			t.Fatalf("%s: the file lacks %q", name, x.old)
		}
		_, err := ParseMirror("m.yaml", []byte(strings.Replace(smallMirror, x.old, x.with, 1)))
		var list strict.ErrorList
		if !errors.As(err, &list) || !strings.Contains(err.Error(), x.want) {
			t.Errorf("%s: %v\nlacks %q", name, err, x.want)
		}
	}
}

func TestAMirrorThatOnlyArchivesNeedsNoOrigins(t *testing.T) {
	const head = "deployment: d\nregion: b\nkafka: {brokers: [\"127.0.0.1:4\"]}\n"
	if _, err := ParseMirror("m.yaml", []byte(head+"archives: [{url: /lake, topics: [t]}]")); err != nil {
		t.Error(err)
	}
	if _, err := ParseMirror("m.yaml", []byte(head+"archives: [{url: /lake}]")); err == nil || !strings.Contains(err.Error(), "topics is empty") {
		t.Errorf("an archive of no topics: %v", err)
	}
}

func FuzzParseMirror(f *testing.F) {
	f.Add([]byte(smallMirror))
	f.Fuzz(func(t *testing.T, src []byte) {
		m, err := ParseMirror("m.yaml", src)
		if err == nil && len(m.problems()) > 0 {
			t.Fatal("taken, though it breaks a rule")
		}
	})
}
