package controller

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// viewOf returns a founded region with a pod for each word. A word has old or new, and down, pending or terminating unless the pod is ready.
func viewOf(pods string) view {
	v := view{marked: true, region: &watershedv1.Region{Placement: &watershedv1.Placement{Plan: 1, Done: 1, Replication: 3}}}
	v.set.Status.UpdateRevision, v.checked = "new", "new"
	for i, word := range strings.Fields(pods) {
		revision, state, _ := strings.Cut(word, "-")
		p := pod{Metadata: metadata{Name: fmt.Sprint("watershed-", i), UID: fmt.Sprint(i), Labels: map[string]string{revisionLabel: revision}}}
		p.Status.Phase = "Running"
		switch state {
		case "":
			p.Status.Conditions = []condition{{Type: "Ready", Status: "True"}}
			v.set.Status.AvailableReplicas++
		case "terminating":
			p.Status.Conditions, p.Metadata.DeletionTimestamp = []condition{{Type: "Ready", Status: "True"}}, "now"
			v.set.Status.AvailableReplicas++
		case "pending":
			p.Status.Phase, p.Status.Conditions = "Pending", []condition{{Type: "PodScheduled", Reason: "Unschedulable"}}
		}
		v.set.Spec.Replicas++
		v.pods = append(v.pods, p)
		v.region.Nodes = append(v.region.Nodes, &watershedv1.Node{Id: p.Metadata.Name, State: "active"})
	}
	return v
}

type scene struct {
	pods   string
	change func(*Options, *view) // may be nil
	action action
	text   string
}

func play(t *testing.T, scenes map[string]scene) {
	for name, x := range scenes {
		o, v := Options{Found: true}, viewOf(x.pods)
		if x.change != nil {
			x.change(&o, &v)
		}
		if s := decide(o, v); s.action != x.action || !strings.Contains(s.text, x.text) {
			t.Errorf("%s: action %d, %q; want %d, %q", name, s.action, s.text, x.action, x.text)
		}
	}
}

func TestNoPodIsTakenWhileAnotherNodeIsDown(t *testing.T) {
	fourth := func(state string) func(*Options, *view) {
		return func(_ *Options, v *view) {
			v.region.Nodes = append(v.region.Nodes, &watershedv1.Node{Id: "watershed-3", State: state})
		}
	}
	play(t, map[string]scene{
		"the highest first":     {"old old old", nil, evict, "watershed-2"},
		"done":                  {"new new new", nil, settled, "all 3 pods"},
		"a broken change":       {"old old new-down", nil, wait, "not ready: watershed-2"},
		"its mend":              {"old-down old old", nil, evict, "watershed-0"},
		"two are down":          {"old-down old-down old", nil, wait, "1 of 3"},
		"one is leaving":        {"old old old-terminating", nil, wait, "2 of 3"},
		"no machine":            {"old old new-pending", nil, wait, "watershed-2 fits no machine"},
		"one is not back":       {"old old", func(_ *Options, v *view) { v.set.Spec.Replicas++ }, wait, "2 of 3"},
		"ready a moment ago":    {"old old new", func(_ *Options, v *view) { v.set.Status.AvailableReplicas-- }, wait, "2 of 3"},
		"scaled past a node":    {"old old old", fourth("active"), wait, "node remove watershed-3"},
		"and one may vote":      {"old-down old old", fourth("active"), wait, "node remove watershed-3"},
		"past a removed one":    {"old old old", fourth("removed"), evict, "watershed-2"},
		"silent nodes":          {"old old old", func(_ *Options, v *view) { v.region = nil }, wait, "no node describes"},
		"other values":          {"new new new", func(o *Options, _ *view) { o.Values = "later" }, wait, "other values"},
		"an unobserved change":  {"new new new", func(_ *Options, v *view) { v.set.Metadata.Generation++ }, wait, "yet to see"},
		"more replicas first":   {"old new new new new", func(o *Options, _ *view) { o.Replication = 5 }, replicate, "5 replicas"},
		"while they are copied": {"old new new", func(_ *Options, v *view) { v.region.Placement.Plan++ }, wait, "being moved"},
	})
}

func TestARegionIsFoundedOnlyOnce(t *testing.T) {
	const empty, outdated = "new-down new-down new-down", "old-down old-down old-down"
	fresh := func(_ *Options, v *view) { v.marked, v.region = false, nil }
	blank := func(o *Options, v *view) { fresh(o, v); v.empty = len(v.pods) }
	play(t, map[string]scene{
		"new":                  {empty, fresh, found, ""},
		"its volumes are lost": {empty, func(_ *Options, v *view) { v.region, v.empty = nil, 3 }, wait, "restore it"},
		"left to the operator": {empty, func(o *Options, v *view) { fresh(o, v); o.Found = false }, wait, "watershed region found"},
		"corrected values":     {outdated, blank, remove, "watershed-0"},
		"silent nodes":         {outdated, fresh, wait, "not all nodes say that they are empty"},
		"one has data":         {outdated, func(o *Options, v *view) { blank(o, v); v.empty-- }, wait, "not all nodes"},
		"a pod is missing":     {outdated, func(o *Options, v *view) { blank(o, v); v.set.Spec.Replicas++ }, wait, "not all nodes"},
		"founding is off":      {outdated, func(o *Options, v *view) { blank(o, v); o.Found = false }, wait, "watershed region found"},
		"too few machines":     {"new-down new-down new-pending", fresh, wait, "fits no machine"},
		"of an earlier chart":  {"old old-down old-down", fresh, mark, ""},
		"the same, unready":    {"old-down old-down old-down", func(_ *Options, v *view) { v.marked = false }, mark, ""},
	})
}

func TestNoPodIsReplacedWhileTheResidencyCheckFails(t *testing.T) {
	fails := func(_ *Options, v *view) { v.objection = errors.New("orders would stop") }
	play(t, map[string]scene{
		"the first pod":    {"old old old", fails, hold, "orders would stop. To roll out anyway, set controller.skipCheck"},
		"one that is down": {"old-down old old", fails, hold, "watershed-0 is not replaced"},
		"another revision": {"old old old", func(_ *Options, v *view) { v.checked = "earlier" }, check, ""},
		"skipped":          {"old old old", func(o *Options, v *view) { o.SkipCheck, v.checked = true, "" }, evict, ""},
		"none is outdated": {"new new new", fails, settled, ""},
	})
}

func TestARestoreIsSuggestedOnlyIfMostNodesAreEmpty(t *testing.T) {
	for empty, want := range []bool{false, false, true, true} {
		v := viewOf("new-down new-down new-down")
		v.region, v.empty = nil, empty
		if s := decide(Options{}, v); strings.Contains(s.text, "restore") != want || strings.Contains(s.text, markerName) != want {
			t.Errorf("with %d empty nodes: %s", empty, s.text)
		}
	}
}
