package drill

import (
	"fmt"
	"strings"
	"testing"
	"time"
)

func place(hands bool) Topology {
	return Topology{Regions: []Region{{"us-east", []string{"us-east-1", "us-east-2"}}, {"eu-west", []string{"eu-west-1"}}, {"arbiter", []string{"arbiter-1"}}},
		Witness: "arbiter", Shards: 4, Hands: hands, Owner: "eu-west", NoKafka: []string{"eu-west"}}
}

// What can't be played in a deployment is refused before the first step, by its place in the file.
func TestAnUnplayableStepIsRefusedWithItsPlaceInTheFile(t *testing.T) {
	for _, c := range []struct {
		step  string
		hands bool
		want  string // "" where it can
	}{
		{"flip: eu-west", false, ""},
		{"flip: {to: eu-west, shard: 4}", false, "d.yaml:3:5: flip to eu-west, shard 4: there are 4 shards"},
		{"flip: eu-wset", false, `there is no region "eu-wset" (did you mean "eu-west"?); expected one of us-east, eu-west`},
		{"force: arbiter", true, `there is no region "arbiter"`},
		{"kill: us-east", true, ""},
		{"kill: us-east", false, "d.yaml:3:5: kill us-east: no API can do this to your deployment; expected a command under commands.kill"},
		{"pause: us-east-3", true, `there is no node or region "us-east-3" (did you mean "us-east-1"?)`},
		{"restart: {leader: mars}", true, `there is no region "mars"`},
		{"cut: [us-east, arbiter]", true, ""},
		{"cut: [us-east, us-east-1]", true, `there is no region "us-east-1"`},
		{"wait: {until: owned, by: arbiter}", true, `there is no region "arbiter"`},
		{"load: {events: true}", false, "no login for a Kafka of eu-west; expected --config"},
		{"cut: [$owner, $standby]", true, ""},
		{"kill: $owner", false, "kill eu-west:"},
		{"kill: $standby", false, "kill us-east:"},
	} {
		d, err := Parse("d.yaml", []byte("name: x\nsteps:\n  - "+c.step+"\n"))
		if err != nil {
			t.Fatal(err)
		}
		err = d.Cast(place(c.hands)).Check("d.yaml", place(c.hands))
		if got := fmt.Sprint(err); (err != nil) != (c.want != "") || !strings.Contains(got, c.want) {
			t.Errorf("%s: %s, want %q", c.step, got, c.want)
		}
	}
	// An operator's commands do, if there is one that mends what the drill breaks.
	for commands, want := range map[string]string{"{kill: reboot}": "a command under commands.restart", "{kill: reboot, restart: start}": ""} {
		d, err := Parse("d.yaml", []byte("name: x\nsteps: [{kill: eu-west}]\ncommands: "+commands+"\n"))
		if err != nil {
			t.Fatal(err)
		}
		if err := d.Check("d.yaml", place(false)); (err != nil) != (want != "") || !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v", commands, err)
		}
	}
}

func TestRepairsListOnlyWhatIsStillBroken(t *testing.T) {
	var b Faults
	says := func(want string) {
		t.Helper()
		var got []string
		for _, o := range b.Repairs() {
			got = append(got, o.String())
		}
		if strings.Join(got, "; ") != want {
			t.Errorf("%q, want %q", got, want)
		}
	}
	says("")
	b.Note(Cut, "b", "a")
	b.Note(Kill, "n2")
	b.Note(Pause, "n1")
	b.Note(Pause, "n2") // which is dead
	says("heal a and b; resume n1; restart n2")
	b.Note(Resume, "n2") // which stays dead
	b.Note(Resume, "n1")
	b.Note(Heal, "a", "b")
	b.Note(Flip, "a")
	says("restart n2")
	b.Note(Block, "a")
	says("unblock a; restart n2")
	b.Note(Unblock, "a")
	b.Note(Restart, "n2")
	says("")
}

const second = time.Second

func TestAWaitIsChargedToTheStepThatCausedIt(t *testing.T) {
	h := &History{}
	h.Wait(0, 9*second) // before any step: nobody's fault
	h.Begin(Step{Verb: Kill}, 10*second)
	h.Begin(Step{Verb: Wait}, 11*second)
	h.Wait(9*second, 12*second)  // in progress when it came
	h.Wait(11*second, 14*second) // begun after it
	h.Begin(Step{Verb: Restart}, 13*second)
	h.Wait(12*second, 14*second) // over the restart
	h.Wait(8*second, 9*second)   // over before all of them
	if h.Steps[0].Waited != 3*second || h.Steps[1].Waited != 0 || h.Steps[2].Waited != second {
		t.Errorf("%+v", h.Steps)
	}
	if wait, step := h.longest(); wait != 3*second || step != 0 {
		t.Errorf("%v, %d", wait, step)
	}
}

// A series of any length holds every event, in bounded space.
func TestASeriesHoldsEveryEventInBoundedSpace(t *testing.T) {
	var s Series
	const events = 50_000
	for i := range events {
		s.Add(time.Duration(i) * 20 * time.Millisecond)
	}
	sum := 0
	for _, n := range s.Counts {
		sum += n
	}
	if sum != events || len(s.Counts) > maxCounts || s.Width != 1600*time.Millisecond {
		t.Errorf("%d events in %d steps of %v", sum, len(s.Counts), s.Width)
	}
}

func TestCountsFindLostDoubledAndDivergedWrites(t *testing.T) {
	var c Count
	c.Values([]Ack{Acknowledged, Acknowledged, Acknowledged, Unknown, Unknown, Refused, Refused, Differs},
		[]byte{Present, InLedger, 0, 0, InLedger, 0, Present, Present})
	if c != (Count{Written: 8, Acknowledged: 3, Unknown: 2, Refused: 2, Lost: 1, Doubled: 2, Diverged: 2}) {
		t.Errorf("values: %+v", c)
	}
	acks := []Ack{Acknowledged, Acknowledged, Unknown, Refused}
	for _, x := range []struct {
		totals        []Total
		lost, doubled int
	}{
		{[]Total{{2, -1}, {3, -1}}, 0, 0},
		{[]Total{{3, -1}, {1, -1}}, 1, 0},
		{[]Total{{4, -1}}, 0, 1},
		{[]Total{{2, 1}}, 1, 1}, // one was counted twice, which a sum alone would hide
	} {
		c = Count{}
		if c.Sum(acks, x.totals); c.Lost != x.lost || c.Doubled != x.doubled || c.Written != 4 {
			t.Errorf("%v: %+v", x.totals, c)
		}
	}
}

func played(t *testing.T) (*Drill, *History) {
	t.Helper()
	d, err := Parse("d.yaml", []byte("name: x\nsteps:\n  - load: {values: quorum}\n  - kill: a\nexpect: {recover: 2s, divergence: 0, complete: 9s}\n"))
	if err != nil {
		t.Fatal(err)
	}
	h := &History{}
	for i, s := range d.Steps {
		h.Steps[h.Begin(s, time.Duration(i+1)*second)].Ended = time.Duration(i+2) * second
	}
	for i := range 100 {
		if at := time.Duration(i) * 50 * time.Millisecond; at < 2*second || at > 3*second {
			h.WritersOf("values", "a <b>").Add(at)
		}
	}
	h.Wait(2*second, 3*second)
	return d, h
}

// Each expectation that does not hold fails the drill, and so does a step that failed or was not played.
func TestAnUnmetExpectationOrAFailedStepFailsTheDrill(t *testing.T) {
	good := func() Findings { return Findings{Counts: []Count{{Acknowledged: 5}}, Complete: second} }
	d, h := played(t)
	if r := d.Judge(time.Now(), h, good()); !r.OK || len(r.Checks) != 6 || r.Steps[1].Waited != 1000 {
		t.Errorf("%+v", r)
	}
	for name, spoil := range map[string]func(*History, *Findings){
		"lost":            func(_ *History, f *Findings) { f.Counts[0].Lost = 1 },
		"doubled":         func(_ *History, f *Findings) { f.Counts[0].Doubled = 1 },
		"divergence":      func(_ *History, f *Findings) { f.Counts[0].Diverged = 1 },
		"acknowledged":    func(_ *History, f *Findings) { f.Counts[0].Acknowledged = 0 },
		"complete":        func(_ *History, f *Findings) { f.Complete = -1 },
		"time to recover": func(h *History, _ *Findings) { h.Wait(2*second, 5*second) },
		"line 4":          func(h *History, _ *Findings) { h.Steps[1].Err = "it lives" },
		"did nothing":     func(h *History, _ *Findings) { h.Steps[1].Idle = true },
		"1 steps were":    func(h *History, _ *Findings) { h.Steps = h.Steps[:1] },
		"can't read":      func(_ *History, f *Findings) { f.Problems = []string{"can't read"} },
	} {
		d, h := played(t)
		f := good()
		spoil(h, &f)
		r := d.Judge(time.Now(), h, f)
		said := strings.Join(r.Problems, "\n")
		for _, c := range r.Checks {
			if !c.OK {
				said += c.What
			}
		}
		if r.OK || !strings.Contains(said, name) {
			t.Errorf("%s: %+v", name, r)
		}
	}
}

func TestTheReportPageIsSelfContainedAndEscapesText(t *testing.T) {
	d, h := played(t)
	h.Steps[1].Err = "<i>no</i>"
	h.WritersOf("values", "silent")
	var b strings.Builder
	if err := d.Judge(time.Now(), h, Findings{Counts: []Count{{Kind: "values"}}}).Page(&b); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"<svg", "a &lt;b&gt;", "nothing for 1s", "kill a", "&lt;i&gt;no", "failed"} {
		if !strings.Contains(b.String(), want) {
			t.Errorf("the page lacks %q", want)
		}
	}
	for _, not := range []string{"<script", "http:", "https:", "ZgotmplZ", "<i>", "NaN", "Inf"} {
		if strings.Contains(b.String(), not) {
			t.Errorf("the page has %q", not)
		}
	}
}
