package config

import (
	"os"
	"slices"
	"testing"
)

func TestChangesNamesEachSettingThatDiffers(t *testing.T) {
	text, err := os.ReadFile("../../../deploy/node.yaml")
	if err != nil {
		t.Fatal(err)
	}
	with := func(more string) Config {
		c, err := Parse("node.yaml", append(slices.Clip(text), more...))
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	if got := with("").Changes(with("# a remark\nlog: {level: info}\n")); got != nil {
		t.Errorf("a default that is written out changes %v", got)
	}
	got := with("").Changes(with("log: {level: debug}\nlimits: {scans: 1, jobs: 2}\nprocessors: [{command: [zones]}]\n"))
	if want := []string{"processors", "limits.scans", "limits.jobs", "log.level"}; !slices.Equal(got, want) {
		t.Errorf("%v; want %v", got, want)
	}
}

func TestANodeTakesNewTargetsAndKeepsThoseItHas(t *testing.T) {
	with := func(targets ...string) (c Config) {
		for _, target := range targets {
			if err := c.Targets.Add(target); err != nil {
				t.Fatal(err)
			}
		}
		return c
	}
	more := with("files:new=/new", "files:lake=/lake", "postgres:db=env:DB")
	running := with("files:lake=/lake").Follow(more)
	if waiting := running.Changes(more); waiting != nil {
		t.Errorf("after new targets, %v wait for a restart", waiting)
	}
	for _, file := range []Config{with(), with("files:new=/new", "files:lake=/other", "postgres:db=env:DB")} {
		got := running.Follow(file)
		if got.Changes(running) != nil || !slices.Equal(got.Changes(file), []string{"targets"}) {
			t.Errorf("with the targets %v in its file, it has %v", file.Targets, got.Targets)
		}
	}
}

func TestANewTargetThatGivesARegionToADSNWaitsForARestart(t *testing.T) {
	for _, x := range []struct {
		kind     string
		settings map[string]string
		waits    bool
	}{
		{"postgres", map[string]string{"dsn": "env:DB", "region": "us"}, true},
		{"postgres", map[string]string{"dsn": "env:DB"}, false},
		{"files", map[string]string{"url": "/lake", "region": "us"}, false},
	} {
		file := Config{Targets: Targets{x.kind: {{Name: "new", Settings: x.settings}}}}
		running := Config{}.Follow(file)
		if waiting := running.Changes(file); slices.Equal(waiting, []string{"targets"}) != x.waits || (len(running.Targets) == 0) != x.waits {
			t.Errorf("with the new target %v, it has %v, and %v wait for a restart", x.settings, running.Targets, waiting)
		}
		if waiting := file.Follow(file).Changes(file); waiting != nil {
			t.Errorf("after a restart with %v, %v still wait", x.settings, waiting)
		}
	}
}

func TestTheBulkRateChangesWithoutARestart(t *testing.T) {
	file := Config{Peers: Peers{BulkRate: 1 << 20, Fixed: true}}
	if waiting := (Config{}).Follow(file).Changes(file); !slices.Equal(waiting, []string{"peers.fixed_addresses"}) {
		t.Errorf("%v wait for a restart", waiting)
	}
}
