package player

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/watershed-db/watershed/failover/drill"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// stage is a place whose injector only records its orders.
type stage struct {
	mu    sync.Mutex
	told  []string
	fails string // the order that can't be carried out
}

func (s *stage) hand(ctx context.Context, order string, to ...string) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	o := order + " " + strings.Join(to, " ")
	s.told = append(s.told, o)
	if o == s.fails {
		return errors.New("it can't be done")
	}
	return ctx.Err()
}

// play runs steps that need nothing but an injector, and returns their orders; those of one step are sorted.
func play(t *testing.T, s *stage, steps string, o Options) (*Player, string, error) {
	t.Helper()
	d, err := drill.Parse("d.yaml", []byte("name: x\nsteps:\n"+steps))
	if err != nil {
		t.Fatal(err)
	}
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	o.OnStep = func(p drill.Played, done bool) {
		if p.Verb == drill.Wait && !done {
			cancel() // as Ctrl-C does
		}
	}
	place := drill.Topology{Regions: []drill.Region{{Name: "a", Nodes: []string{"a-1", "a-2"}}, {Name: "b", Nodes: []string{"b-1"}}}, Hands: true}
	p := New(&Target{Place: place, injector: s.hand}, d, o)
	err = p.Play(ctx)
	slices.Sort(s.told)
	return p, strings.Join(s.told, ", "), err
}

func TestFaultsAreAppliedOnceAndRepairedAtTheEnd(t *testing.T) {
	for _, c := range []struct{ name, steps, want string }{
		{"what is broken is mended", "  - kill: a\n  - cut: [a, b]\n  - pause: b\n", "cut a b, heal a b, kill a-1, kill a-2, pause b-1, restart a-1, restart a-2, resume b-1"},
		{"what is down is left alone", "  - kill: a-1\n  - kill: a\n  - restart: a\n", "kill a-1, kill a-2, restart a-1, restart a-2"},
		{"what runs is not resumed", "  - pause: a-2\n  - resume: a\n", "pause a-2, resume a-2"},
	} {
		if _, told, err := play(t, &stage{}, c.steps, Options{}); told != c.want || err != nil {
			t.Errorf("%s: %s, %v", c.name, told, err)
		}
	}
}

// An interrupted drill leaves nothing broken, except in a deployment that ends with it.
func TestAnInterruptedDrillRepairsADeploymentThatOutlivesIt(t *testing.T) {
	const steps = "  - cut: [a, b]\n  - wait: 1h\n  - kill: a\n"
	if _, told, err := play(t, &stage{}, steps, Options{}); told != "cut a b, heal a b" || !errors.Is(err, context.Canceled) {
		t.Errorf("%s, %v", told, err)
	}
	if _, told, err := play(t, &stage{}, steps, Options{Forsaken: true}); told != "cut a b" || !errors.Is(err, context.Canceled) {
		t.Errorf("forsaken: %s, %v", told, err)
	}
}

// A failed step ends the drill. What can't be repaired is reported.
func TestAFailedStepEndsTheDrillAndFailedRepairsAreReported(t *testing.T) {
	p, told, err := play(t, &stage{fails: "kill b-1"}, "  - kill: b\n  - kill: a\n", Options{})
	if told != "kill b-1, restart b-1" || err != nil {
		t.Errorf("%s, %v", told, err)
	}
	r, err := p.Report(t.Context())
	if err != nil || r.OK || !strings.Contains(strings.Join(r.Problems, "\n"), "line 3: kill b: it can't be done") {
		t.Errorf("%+v, %v", r, err)
	}
	if _, _, err := play(t, &stage{fails: "heal a b"}, "  - cut: [a, b]\n", Options{}); err == nil || !strings.Contains(err.Error(), "heal a and b") {
		t.Errorf("%v", err)
	}
}

func TestFaultCommandsGetTheirTargetsAsVariablesAndReportErrors(t *testing.T) {
	file := filepath.Join(t.TempDir(), "said")
	t.Setenv("FILE", file)
	target := &Target{addresses: map[string]string{"a-1; rm": "a1.example.org:7401"}}
	inject := target.shell(map[drill.Verb]string{drill.Kill: `echo "$NODE $HOST" >> "$FILE"`, drill.Cut: `echo "$REGION-$OTHER" >> "$FILE"; echo no way >&2; exit 3`})
	if err := inject(t.Context(), "kill", "a-1; rm"); err != nil {
		t.Error(err)
	}
	if err := inject(t.Context(), "cut", "a", "b"); err == nil || !strings.Contains(err.Error(), "no way") {
		t.Error(err)
	}
	if text, err := os.ReadFile(file); string(text) != "a-1; rm a1.example.org\na-b\n" {
		t.Errorf("%q, %v", text, err)
	}
}

func TestRegionsHaveJoinedOnlyWhenAllAgreeOnOwnerAndMembers(t *testing.T) {
	view := func(region, owner string, members ...*watershedv1.OwnershipMember) *watershedv1.ShardOwnership {
		return &watershedv1.ShardOwnership{Region: region, Owner: owner, Members: members}
	}
	a, b := &watershedv1.OwnershipMember{Region: "a"}, &watershedv1.OwnershipMember{Region: "b"}
	regions := []string{"a", "b"}
	for _, c := range []struct {
		owner string
		views []*watershedv1.ShardOwnership
		ok    bool
	}{
		{"a", []*watershedv1.ShardOwnership{view("a", "a", a, b), view("b", "a", a, b)}, true},
		{"", []*watershedv1.ShardOwnership{view("a", "a", a, b), view("b", "a", a, b)}, false},
		{"a", []*watershedv1.ShardOwnership{view("a", "a", a, b)}, false},
		{"a", []*watershedv1.ShardOwnership{view("a", "a", a, b), view("b", "b", a, b)}, false},
		{"a", []*watershedv1.ShardOwnership{view("a", "a", a), view("b", "a", a, b)}, false},
		{"a", []*watershedv1.ShardOwnership{view("a", "a", a, &watershedv1.OwnershipMember{Region: "b", Joining: true}), view("b", "a", a, b)}, false},
	} {
		if err := joined(c.views, c.owner, regions); (err == nil) != c.ok {
			t.Errorf("%v: %v", c.views, err)
		}
	}
}

func TestOnlyTheEventsOfAStoppedRegionMayWait(t *testing.T) {
	for _, c := range []struct {
		kind, region string
		excused      bool
	}{{eventsKind, "b", true}, {eventsKind, "a", false}, {valuesKind, "b", false}} {
		p, _, _ := play(t, &stage{}, "  - kill: b\n  - wait: 1h\n", Options{Forsaken: true})
		l := &load{player: p, writers: []*writer{{kind: c.kind, region: c.region}}}
		p.wrote(l.writers[0], 0, false)
		if written, _ := l.after()(); written != c.excused || (p.Steps()[0].Waited == 0) != c.excused {
			t.Errorf("%+v: all have written: %t, after %v", c, written, p.Steps()[0].Waited)
		}
	}
}

func TestOnlyAWarningKeepsADrillFromBeginning(t *testing.T) {
	for _, level := range []string{"note", "unknown", "warning"} {
		unknown, err := obstacles(&watershedv1.ReadinessResponse{Regions: []*watershedv1.RegionReadiness{
			{Region: "a"}, {Region: "b", Obstacles: []*watershedv1.Obstacle{{Level: level}}}}})
		if (err != nil) != (level == "warning") || (unknown != nil) != (level == "unknown") {
			t.Errorf("%s: %q, %v", level, unknown, err)
		}
	}
}

func TestSinksPassOnlyIfTheyWereComparedAndAreEqual(t *testing.T) {
	type sinks = []*watershedv1.SinkRepair
	done := &watershedv1.SinkRepair{State: "done", Equal: 3}
	if rows, err := equalRows(&watershedv1.RepairResponse{Sinks: sinks{done, {State: "unreadable"}}}); rows != 3 || err != nil {
		t.Errorf("%d equal rows, %v", rows, err)
	}
	for _, answer := range []*watershedv1.RepairResponse{
		{Sinks: sinks{{State: "unreadable"}}},
		{Sinks: sinks{done, {State: "done", Extra: 1}}},
		{Sinks: sinks{done, {State: "waiting"}}},
		{Sinks: sinks{done}, Unchecked: []string{"shard 1"}},
	} {
		if _, err := equalRows(answer); err == nil {
			t.Errorf("%v passes", answer)
		}
	}
}

func TestOnlyKafkasOwnCopiesAreExcused(t *testing.T) {
	c := newCopies()
	for _, value := range []string{`{"writer":"1","number":0}`, `{"writer":"2","number":0}`, `{"writer":"1","number":0}`} {
		c.add([]byte(value))
	}
	for writer, doubled := range map[int]int{1: 0, 2: 1} {
		var count drill.Count
		count.Sum([]drill.Ack{drill.Acknowledged}, c.without(writer, []drill.Total{{All: 2, Distinct: 1}}))
		if count.Doubled != doubled {
			t.Errorf("writer %d: %+v", writer, count)
		}
	}
}
