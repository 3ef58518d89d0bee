package controller

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
)

// release is what an operator installs.
type release struct {
	name    string   // its revision
	file    string   // stands for the nodes' configuration
	adds    []string // checks beside kafka and checkpoints
	breaks  []string // checks that fail with it
	fewer   bool     // its build checks only kafka
	secrets string
}

var good = release{name: "good", file: "a"}

func bad(name, check string) release { return release{name: name, file: name, breaks: []string{check}} }

// world plays the controller's steps. A replaced pod is available at once.
type world struct {
	t       *testing.T
	options Options
	wanted  release
	pods    []release
	down    []string // checks that fail everywhere
	secrets string   // the version that the pods have; "wrong" fails kafka
	silent  bool
	stored  []byte
}

// eachSize runs a test with one pod and with three, in a settled region.
func eachSize(t *testing.T, initial release, test func(*world)) {
	for _, n := range []int{1, 3} {
		t.Run(fmt.Sprint(n), func(t *testing.T) {
			w := &world{t: t, pods: slices.Repeat([]release{initial}, n), secrets: initial.secrets}
			w.goesThrough(initial)
			test(w)
		})
	}
}

func (w *world) trial(r release) trial {
	if w.silent {
		return trial{err: errors.New("no response")}
	}
	t, all := trial{secrets: w.secrets}, append([]string{"kafka", "checkpoints"}, r.adds...)
	if r.fewer {
		all = all[:1]
	}
	for _, what := range all {
		c := &reportv1.Check{What: what, Optional: strings.HasPrefix(what, "region")}
		if slices.Contains(r.breaks, what) || slices.Contains(w.down, what) || (what == "kafka" && w.secrets == "wrong") {
			c.Error = "it fails"
		}
		t.checks = append(t.checks, c)
	}
	return t
}

// round decides as Controller.round does, with nothing in memory.
func (w *world) round() step {
	v := viewOf(strings.Repeat("old ", len(w.pods)))
	v.set.Status.UpdateRevision, v.checked = w.wanted.name, w.wanted.name
	v.set.Metadata.Annotations = map[string]string{secretsAnnotation: w.wanted.secrets}
	trials := map[string]trial{}
	for i, r := range w.pods {
		v.pods[i].Metadata.Labels[revisionLabel] = r.name
		v.pods[i].Metadata.Annotations = map[string]string{"watershed/config": r.file, "cni/address": r.name}
		trials[v.pods[i].Metadata.UID] = w.trial(r)
	}
	if w.stored != nil {
		if err := json.Unmarshal(w.stored, &v.baseline); err != nil {
			w.t.Fatal(err)
		}
	}
	s := decide(w.options, v)
	if s.action == try || (s.action == settled && v.baseline.hasFailures()) {
		v.trials = trials
		s = decide(w.options, v)
	}
	if s.record != nil {
		w.stored, _ = json.Marshal(s.record) // it has only texts
	}
	if s.action == evict {
		w.pods[slices.IndexFunc(v.pods, func(p pod) bool { return p.Metadata.UID == s.pod.Metadata.UID })] = w.wanted
	}
	return s
}

// expect installs a release, and checks where the controller comes to rest, and with how many pods of that release.
func (w *world) expect(r release, want action, text string, pods int) {
	w.t.Helper()
	w.wanted = r
	for range len(w.pods) + 2 {
		w.round()
	}
	s, changed := w.round(), 0
	for _, p := range w.pods {
		if p.name == r.name {
			changed++
		}
	}
	if s.action != want || !strings.Contains(s.text, text) || changed != pods || s.record != nil {
		w.t.Fatalf("%s: action %d, %q, %d pods, records %v; want %d, %q, %d", r.name, s.action, s.text, changed, s.record, want, text, pods)
	}
}

func (w *world) goesThrough(r release) {
	w.t.Helper()
	w.expect(r, settled, "up to date", len(w.pods))
}

func (w *world) stops(r release, check string) {
	w.t.Helper()
	w.expect(r, hold, "fails these checks: "+check+": it fails", 1)
	if i := slices.IndexFunc(w.pods, func(p release) bool { return p.name != r.name && p.breaks != nil }); i >= 0 {
		w.t.Fatalf("pod %d is broken too, by %s", i, w.pods[i].name)
	}
}

func TestABadChangeStopsAtTheFirstPod(t *testing.T) {
	eachSize(t, good, func(w *world) {
		w.stops(bad("address", "kafka"), "kafka")
		w.stops(bad("another address", "kafka"), "kafka")
		w.goesThrough(good)
		w.pods[0] = bad("bucket", "checkpoints") // Kubernetes has recreated it
		w.stops(w.pods[0], "checkpoints")
		w.stops(release{name: "image", file: good.file, breaks: []string{"kafka"}}, "kafka")
		w.stops(release{name: "archive", file: "b", adds: []string{"archive"}, breaks: []string{"archive"}}, "archive")
		w.goesThrough(release{name: "corrected", file: "c", adds: []string{"archive"}})
		w.stops(bad("later", "kafka"), "kafka")

		w.options.SkipCheck = true
		w.goesThrough(w.wanted)
		w.options.SkipCheck = false
		w.goesThrough(w.wanted)
	})
}

func TestAnOutageIsNotBlamedOnAChange(t *testing.T) {
	eachSize(t, good, func(w *world) {
		w.down = []string{"kafka"}
		w.goesThrough(good)
		w.goesThrough(release{name: "during it", file: "b"})
		w.stops(bad("bucket", "checkpoints"), "checkpoints")
		w.goesThrough(release{name: "corrected", file: "c"})

		w.down = nil
		w.goesThrough(w.wanted)
		w.stops(bad("after it", "kafka"), "kafka")
	})
}

func TestAnOutageExcusesNoChangeThatHasFailed(t *testing.T) {
	eachSize(t, good, func(w *world) {
		w.stops(bad("address", "kafka"), "kafka")
		w.down = []string{"kafka"}
		w.stops(w.wanted, "kafka")
		w.goesThrough(good)
	})
}

func TestWrongSecretsFailTheUpgrade(t *testing.T) {
	first := release{name: "good", secrets: "right"}
	eachSize(t, first, func(w *world) {
		w.expect(release{name: "good", secrets: "wrong"}, wait, "has yet to get the new secrets", len(w.pods))
		w.secrets = "wrong"
		w.expect(w.wanted, hold, "kafka: it fails", len(w.pods))
		w.stops(release{name: "image", secrets: "wrong"}, "kafka") // the old pods fail too, but by the same change
		w.secrets = "corrected"
		w.goesThrough(release{name: "image", secrets: "corrected"})
	})
}

func TestWhatTheOldPodsNeverTriedHoldsOnlyANewConfiguration(t *testing.T) {
	released := release{name: "released", file: "a", fewer: true}
	eachSize(t, released, func(w *world) {
		w.stops(bad("address", "kafka"), "kafka")
		w.stops(bad("bucket", "checkpoints"), "checkpoints")
		w.down = []string{"checkpoints", "region b", "targets.webhook hook"}
		w.goesThrough(release{name: "image", file: "a"})
		w.goesThrough(release{name: "a region is added", file: "b", adds: []string{"region b"}})

		w.wanted.adds, w.wanted.secrets, w.secrets = []string{"targets.webhook hook"}, "more", "more"
		w.pods = slices.Repeat([]release{w.wanted}, len(w.pods)) // they load it while they run
		w.goesThrough(w.wanted)
	})
}

func TestSilenceIsNoPassedCheck(t *testing.T) {
	eachSize(t, good, func(w *world) {
		w.silent = true
		w.goesThrough(good)
		w.expect(release{name: "image", file: "a"}, wait, "does not report its checks", 1)
		w.silent = false
		w.goesThrough(w.wanted)
	})
}
