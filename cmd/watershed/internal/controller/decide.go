package controller

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// view is what the controller knows in one round.
type view struct {
	set    statefulSet
	pods   []pod
	marked bool
	// region is nil if no node has described it, and silence then says why.
	region  *watershedv1.Region
	silence error
	// empty counts the pods whose nodes have answered that they hold no data. They are asked only while no pod is ready.
	empty int
	// checked is the revision whose residency rules were checked in this round, if any. objection is why they must not come into force.
	checked   string
	objection error
	baseline  *baseline // nil before the first
	// trials has the outcomes of the nodes' checks in this round, by their pods' UIDs. It is nil if they were not asked.
	trials map[string]trial
}

type action int

const (
	wait  action = iota
	hold         // a wait that only an operator ends
	check        // a wait for the residency check
	try          // a wait for the nodes' checks
	settled
	found
	mark
	replicate
	evict
	remove
)

// step is what to do next. Its text is for the log and for /readyz.
type step struct {
	action action
	pod    pod // to evict or to remove
	text   string
	record *baseline // to store first, unless it is nil
}

func waiting(format string, args ...any) step {
	return step{action: wait, text: "waiting: " + fmt.Sprintf(format, args...)}
}

func (p pod) terminating() bool { return p.Metadata.DeletionTimestamp != "" }

func (p pod) ready() bool {
	return !p.terminating() && slices.ContainsFunc(p.Status.Conditions, func(c condition) bool { return c.Type == "Ready" && c.Status == "True" })
}

func (p pod) unschedulable() bool {
	return slices.ContainsFunc(p.Status.Conditions, func(c condition) bool { return c.Type == "PodScheduled" && c.Reason == "Unschedulable" })
}

func (p pod) revision() string { return p.Metadata.Labels[revisionLabel] }

func (v view) outdated(p pod) bool {
	return !p.terminating() && p.revision() != v.set.Status.UpdateRevision
}

// decide is a pure function.
func decide(o Options, v view) step {
	switch {
	case v.set.Metadata.Annotations[valuesAnnotation] != o.Values:
		return waiting("the StatefulSet is of other values than this controller")
	case v.set.Status.ObservedGeneration != v.set.Metadata.Generation:
		return waiting("Kubernetes has yet to see the change")
	case v.marked:
		return v.update(o)
	case !v.mayBeNew():
		return step{action: mark, text: "recording that the region is founded, in the ConfigMap " + markerName}
	}
	return v.begin(o)
}

// mayBeNew reports whether nothing shows that the region is founded. That also holds for a region of an earlier chart that is down, or is
// being restored.
func (v view) mayBeNew() bool {
	return !v.marked && v.region == nil && !slices.ContainsFunc(v.pods, pod.ready)
}

// begin founds the region. Empty pods serve nobody, so outdated ones go without regard for the disruption budget.
func (v view) begin(o Options) step {
	outdated, anyOutdated := lists.Find(v.pods, v.outdated)
	running := lists.Count(v.pods, func(p pod) bool { return !p.terminating() && p.Status.Phase == "Running" })
	switch {
	case !o.Found:
		return waiting("no pod is ready; if the region is new, run `watershed region found`")
	case anyOutdated && v.empty == len(v.pods) && running >= v.set.Spec.Replicas:
		return step{action: remove, pod: outdated, text: "replacing " + outdated.Metadata.Name}
	case anyOutdated:
		return waiting("%s is outdated, no pod is ready, and not all nodes say that they are empty; if the region is new, delete its pods%s",
			outdated.Metadata.Name, v.unschedulable())
	case running == 0 || running < v.set.Spec.Replicas:
		return waiting("%d of %d pods are running%s", running, v.set.Spec.Replicas, v.unschedulable())
	}
	return step{action: found, text: "founding the region"}
}

// update replaces one outdated pod at a time, and only while all others are available.
func (v view) update(o Options) step {
	// This comes first, since a pod that is not ready may still vote.
	if n, ok := lists.Find(v.region.GetNodes(), v.lacksPod); ok {
		return waiting("node %s has no pod: raise replicas again, or run `watershed node remove %[1]s`", n.GetId())
	}
	down := lists.Filter(v.pods, func(p pod) bool { return !p.ready() })
	wanted, available := v.set.Spec.Replicas, min(len(v.pods)-len(down), v.set.Status.AvailableReplicas)
	if len(down) == 1 && v.outdated(down[0]) && available >= wanted-1 { // the change may be what mends it
		return v.replace(o, down[0])
	}
	if available < wanted || len(down) > 0 {
		return waiting("%d of %d pods are available%s", available, wanted, v.describe(down))
	}
	if v.region == nil {
		return waiting("no node describes the region: %v", v.silence)
	}
	switch p := v.region.GetPlacement(); {
	case p.GetReplication() < o.Replication:
		return step{action: replicate, text: fmt.Sprintf("giving each shard %d replicas", o.Replication)}
	case p.GetDone() != p.GetPlan():
		return waiting("replicas are being moved: %s", p.GetReason())
	}
	if v.keepsBaseline() {
		return v.judge(o)
	}
	return v.proceed(o)
}

// proceed replaces the next pod. One that an abandoned change has left goes first, so that a second bad change breaks no second pod.
func (v view) proceed(o Options) step {
	outdated := lists.Filter(v.pods, v.outdated)
	if len(outdated) == 0 {
		return step{action: settled, text: fmt.Sprintf("ready: all %d pods are up to date", v.set.Spec.Replicas)}
	}
	slices.Reverse(outdated)
	if p, ok := lists.Find(outdated, func(p pod) bool { return v.baseline != nil && p.revision() != v.baseline.Revision }); ok {
		return v.replace(o, p)
	}
	return v.replace(o, outdated[0])
}

func (v view) replace(o Options, p pod) step {
	switch {
	case o.SkipCheck:
	case v.checked != v.set.Status.UpdateRevision:
		return step{action: check, text: "waiting: the residency check has yet to run"}
	case v.objection != nil:
		return step{action: hold, text: fmt.Sprintf("waiting: the residency check has failed, so %s is not replaced: %v. "+
			"To roll out anyway, set controller.skipCheck", p.Metadata.Name, v.objection)}
	}
	return step{action: evict, pod: p, text: "replacing " + p.Metadata.Name}
}

// lacksPod reports whether replicas was lowered past a node that the region still counts on. Neither the StatefulSet nor the disruption
// budget knows that it is down.
func (v view) lacksPod(n *watershedv1.Node) bool {
	ordinal, isPod := strings.CutPrefix(n.GetId(), setName+"-")
	i, err := strconv.Atoi(ordinal)
	return isPod && err == nil && i >= v.set.Spec.Replicas && n.GetState() != "removed"
}

func (v view) describe(down []pod) (text string) {
	if len(down) == 0 {
		return ""
	}
	text = "; not ready: " + strings.Join(lists.Map(down, func(p pod) string { return p.Metadata.Name }), ", ") + v.unschedulable()
	if 2*v.empty > len(v.pods) && v.region == nil {
		text += fmt.Sprintf("; the region was founded before, and %d of its nodes are empty: restore it, or delete the ConfigMap %s to begin anew",
			v.empty, markerName)
	}
	return text
}

// unschedulable names the pods that no wait will mend.
func (v view) unschedulable() (text string) {
	for _, p := range lists.Filter(v.pods, pod.unschedulable) {
		text += "; " + p.Metadata.Name + " fits no machine"
	}
	return text
}
