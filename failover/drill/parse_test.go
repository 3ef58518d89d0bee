package drill

import (
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"
)

const whole = `name: all-of-it
deployment: {regions: [us-east, eu-west], nodes: 3, shards: 4, witness: arbiter, delay: 20ms}
steps:
  - load: {values: region, counters: true, rate: 20}
  - wait: 2s
  - flip: eu-west
  - force: {to: us-east, shard: 2, within: 5s}
  - repeat: 2
    steps:
      - cut: [us-east, eu-west]
      - heal: [us-east, eu-west]
  - {at: 1m, kill: {leader: us-east}}
  - restart: us-east-1
  - wait: {until: owned, by: eu-west}
expect: {recover: 5s, divergence: 3, complete: 20s}
commands: {kill: "ssh $NODE reboot"}
`

func TestParseReadsTheStepsOfADrillFile(t *testing.T) {
	d, err := Parse("all.yaml", []byte(whole))
	if err != nil {
		t.Fatal(err)
	}
	var steps []string
	for _, s := range d.Steps {
		steps = append(steps, s.String())
	}
	want := []string{"load: values (region), counters", "wait 2s", "flip to eu-west", "force to us-east, shard 2", "cut us-east and eu-west",
		"heal us-east and eu-west", "cut us-east and eu-west", "heal us-east and eu-west", "kill the leader of us-east", "restart us-east-1",
		"wait until owned by eu-west"}
	if !reflect.DeepEqual(steps, want) {
		t.Errorf("steps:\n%s", strings.Join(steps, "\n"))
	}
	if s := d.Steps[3]; s.Line != 7 || s.Within != 5*time.Second || d.Steps[8].At != time.Minute || d.Steps[2].Within != defaultWithin {
		t.Errorf("%+v", s)
	}
	if e := d.Expect; *e.Recover != 5*time.Second || *e.Divergence != 3 || e.Complete != 20*time.Second || e.Lost != 0 {
		t.Errorf("%+v", e)
	}
	if !reflect.DeepEqual(d.Deployment, Deployment{[]string{"us-east", "eu-west"}, 3, 4, "arbiter", 20 * time.Millisecond}) || d.Commands[Kill] == "" {
		t.Errorf("%+v", d)
	}
}

func TestAMalformedDrillIsRefusedWithLineAndColumn(t *testing.T) {
	const steps = "name: x\nsteps:\n"
	for _, c := range []struct{ text, want string }{
		{"", "1:1: the file is empty; expected name and steps"},
		{"name: x\nsteps: []\n", "2:8: steps is empty"},
		{"name: X\nsteps: [{wait: 1s}]\n", `1:7: name is "X"`},
		{steps + "  - flipp: eu-west\n", `3:5: unknown field "flipp" in a step (did you mean "flip"?)`},
		{steps + "  - at: 3s\n", "3:5: a step does nothing; expected one of flip, force,"},
		{steps + "  - {kill: a, wait: 1s}\n", `3:15: a step has "wait" beside "kill"`},
		{steps + "  - wait: soon\n", `3:11: wait: "soon" is no duration`},
		{steps + "  - wait: 2d\n", `3:11: wait is 2d; expected at most 24h`},
		{steps + "  - wait: {until: written}\n", `3:19: nothing is written yet; expected a load before it`},
		{steps + "  - wait: {until: led, by: eu-west}\n", `3:24: wait.by has no meaning with until: led`},
		{steps + "  - wait: {}\n", `3:11: wait lacks "until"`},
		{steps + "  - cut: [a]\n", `3:10: cut has 1 regions`},
		{steps + "  - heal: [a, a]\n", `3:15: heal names a twice`},
		{steps + "  - flip: {shard: 1}\n", `3:11: flip lacks "to"`},
		{steps + "  - load: {rate: 5}\n", `3:11: load writes nothing`},
		{steps + "  - load: {events: maybe}\n", `3:20: load.events is the text "maybe"; expected true or false`},
		{steps + "  - load: {counters: true}\n  - load: {counters: true}\n", `4:5: there is a load already`},
		{steps + "  - {repeat: 2, steps: [{load: {counters: true}}]}\n", `3:25: a load is repeated`},
		{steps + "  - switch: next\n", `3:13: there is no job to switch; expected a load with events: true before it`},
		{steps + "  - load: {events: true}\n  - switch: undo\n", `4:13: there is nothing to undo`},
		{steps + "  - load: {events: true}\n  - switch: {at: soon}\n", `4:18: switch`},
		{steps + "  - consume: eu-west\n", `3:14: there are no rows to consume`},
		{steps + "  - load: {events: true, emit: {from: owner}}\n  - consume: eu-west\n", `expected no from in the emit of the load`},
		{steps + "  - wait: {until: translated}\n", `3:19: there is no consumer group yet`},
		{steps + "  - wait: 1s\nexpect: {group_repeats: 0}\n", "4:10: expect.group_repeats can't be told"},
		{steps + "  - repeat: 2\n", `3:5: a step with repeat lacks "steps"`},
		{steps + "  - {repeat: 2, steps: [{repeat: 2}]}\n", `unknown field "repeat" in a step`},
		{steps + "  - {repeat: 2, kill: a, steps: [{wait: 1s}]}\n", `a repetition has "kill" beside`},
		{steps + "  - {repeat: 999, steps: [{wait: 1s}, {wait: 1s}]}\n", "there are"},
		{steps + "  - wait: 1s\nexpect: {lost: 0}\n", "4:10: expect.lost can't be told: nothing is written"},
		{steps + "  - wait: 1s\ncommands: {wait: x}\n", `4:12: unknown field "wait" in commands`},
		{steps + "  - wait: 1s\ndeployment: {regions: [a, a]}\n", `region "a" is named twice`},
	} {
		_, err := Parse("d.yaml", []byte(c.text))
		if err == nil || !strings.Contains(err.Error(), c.want) || !strings.HasPrefix(err.Error(), "d.yaml:") {
			t.Errorf("%q: %v\nwant %s", c.text, err, c.want)
		}
	}
	if _, err := Parse("d.yaml", []byte("name: X\nsteps: [{wait: x}, {}]\n")); strings.Count(err.Error(), "\n") != 2 {
		t.Errorf("not all mistakes at once: %v", err)
	}
}

// shipped are the drills that come with Watershed.
func shipped(t testing.TB) map[string][]byte {
	t.Helper()
	names, err := filepath.Glob("../../examples/drills/*.yaml")
	if err != nil || len(names) == 0 {
		t.Fatalf("no drills: %v", err)
	}
	out := map[string][]byte{}
	for _, name := range names {
		if out[filepath.Base(name)], err = os.ReadFile(name); err != nil {
			t.Fatal(err)
		}
	}
	return out
}

func TestShippedDrillsParseAndExpectRecovery(t *testing.T) {
	for name, text := range shipped(t) {
		d, err := Parse(name, text)
		if err != nil {
			t.Error(err)
			continue
		}
		if d.Name+".yaml" != name || d.Expect.Recover == nil || !strings.HasPrefix(string(text), "# ") {
			t.Errorf("%s is named %s, has expectations %+v, or says nothing of itself", name, d.Name, d.Expect)
		}
	}
}

// The file that the documentation shows is one.
func TestTheDrillInTheDocumentationParses(t *testing.T) {
	text, err := os.ReadFile("../../docs/operations/drills.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(text), "```yaml\n")
	file, _, _ := strings.Cut(rest, "```")
	if _, err := Parse("drills.md", []byte(file)); err != nil {
		t.Error(err)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(whole))
	f.Fuzz(func(t *testing.T, text []byte) {
		d, err := Parse("d.yaml", text)
		if err != nil {
			if !strings.HasPrefix(err.Error(), "d.yaml:") {
				t.Errorf("no place: %v", err)
			}
			return
		}
		if len(d.Steps) == 0 || len(d.Steps) > MaxSteps {
			t.Errorf("%d steps", len(d.Steps))
		}
		_ = d.Check("d.yaml", Topology{}) // whatever it says
	})
}
