package controller

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
)

// A ready pod may be unable to do its work, since readiness ignores Kafka and all other services: their outage must not take the region
// from its clients. So the controller compares the checks of changed pods with a baseline.

// version is what a node runs with. Its secrets change without a new pod.
type version struct {
	Revision string `json:"revision"`
	Secrets  string `json:"secrets,omitempty"`
}

// baseline is how nodes fare with the last version that all pods had. It is stored, since a change may leave no pod of that version.
type baseline struct {
	version
	Configuration map[string]string `json:"configuration,omitempty"` // as pod.configuration returns it
	Passed        map[string]bool   `json:"passed,omitempty"`        // has each check
	// Held is the version that has failed against it. An outage that begins later does not excuse that.
	Held version `json:"held,omitzero"`
}

func (b *baseline) hasFailures() bool {
	return b != nil && slices.Contains(slices.Collect(maps.Values(b.Passed)), false)
}

// configuration returns the annotations that change with the node's file.
func (p pod) configuration() map[string]string {
	own := maps.Clone(p.Metadata.Annotations)
	maps.DeleteFunc(own, func(name, _ string) bool { return !strings.HasPrefix(name, ownAnnotations) })
	if len(own) == 0 {
		return nil
	}
	return own
}

func (v view) keepsBaseline() bool {
	_, ok := v.set.Metadata.Annotations[secretsAnnotation]
	return ok
}

// wanted returns the version that all pods are to get.
func (v view) wanted() version {
	return version{v.set.Status.UpdateRevision, v.set.Metadata.Annotations[secretsAnnotation]}
}

func (v view) trial(p pod) trial { return v.trials[p.Metadata.UID] }

// has reports whether a pod's node has run its checks with a version.
func (v view) has(p pod, x version) bool {
	t := v.trial(p)
	return t.err == nil && p.revision() == x.Revision && t.secrets == x.Secrets
}

// judge proceeds unless a changed pod fails against the baseline. All pods are available.
func (v view) judge(o Options) step {
	done := !slices.ContainsFunc(v.pods, v.outdated)
	if !lists.All(v.pods, func(p pod) bool { _, asked := v.trials[p.Metadata.UID]; return asked }) {
		if done && v.baseline != nil && v.baseline.version == v.wanted() {
			return v.proceed(o)
		}
		return step{action: try, text: "waiting: the nodes have yet to run their checks"}
	}
	stored, next := v.baseline, v.refreshed()
	v.baseline = &next
	s, objects := v.object(next)
	switch {
	case objects && s.action == hold:
		next.Held = v.wanted()
	case !objects:
		next.Held = version{}
	}
	if !objects || o.SkipCheck {
		s = v.proceed(o)
		if done && next.version != v.wanted() {
			next = v.measure(v.wanted(), v.pods[0], lists.Filter(v.pods, func(p pod) bool { return v.trial(p).err == nil }))
		}
	}
	if stored == nil || !reflect.DeepEqual(*stored, next) {
		s.record = &next
	}
	return s
}

// refreshed returns the baseline as the pods that still have its version fare now. The first one is that of the pod that is replaced last.
func (v view) refreshed() baseline {
	if v.baseline == nil {
		first, changing := lists.Find(v.pods, v.outdated)
		x := version{first.revision(), v.trial(first).secrets}
		if !changing {
			first, x = v.pods[0], v.wanted()
		}
		return v.measure(x, first, v.having(x))
	}
	was := *v.baseline
	witnesses := v.having(was.version)
	if len(witnesses) == 0 {
		return was
	}
	now := v.measure(was.version, witnesses[0], witnesses)
	now.Held = was.Held
	if was.Held == v.wanted() {
		for what := range now.Passed {
			now.Passed[what] = now.Passed[what] || was.Passed[what]
		}
	}
	return now
}

func (v view) having(x version) []pod {
	return lists.Filter(v.pods, func(p pod) bool { return v.has(p, x) })
}

// measure returns the baseline of a version, whose configuration is that of one pod. A check passes if it does on any witness.
func (v view) measure(x version, like pod, witnesses []pod) baseline {
	b := baseline{version: x, Configuration: like.configuration()}
	for _, p := range witnesses {
		for _, c := range v.trial(p).checks {
			if b.Passed == nil {
				b.Passed = map[string]bool{}
			}
			b.Passed[c.GetWhat()] = b.Passed[c.GetWhat()] || c.GetError() == ""
		}
	}
	return b
}

// object returns why the change must not go on, or count as done. Nothing is held against a return to the baseline's version.
func (v view) object(b baseline) (_ step, objects bool) {
	wanted := v.wanted()
	if wanted == b.version {
		return step{}, false
	}
	for _, p := range v.pods {
		t := v.trial(p)
		failed := lists.Filter(t.checks, func(c *reportv1.Check) bool { return b.blames(p, c) })
		switch {
		case v.outdated(p):
		case t.err != nil:
			return waiting("%s does not report its checks: %v", p.Metadata.Name, t.err), true
		case wanted.Secrets != "" && !v.has(p, wanted):
			return waiting("%s has yet to get the new secrets", p.Metadata.Name), true
		case len(failed) > 0:
			why := lists.Map(failed, func(c *reportv1.Check) string { return c.GetWhat() + ": " + c.GetError() })
			return step{action: hold, text: fmt.Sprintf("waiting: since the change, %s fails these checks: %s. Correct the change, or roll it back. "+
				"To roll out anyway, set controller.skipCheck", p.Metadata.Name, strings.Join(why, "; "))}, true
		}
	}
	return step{}, false
}

// blames reports whether a check fails because of the change. If the baseline lacks it, only a changed configuration can be at fault: a
// newer build may run more checks, and a target that is added without a restart stops nothing.
func (b baseline) blames(p pod, c *reportv1.Check) bool {
	if c.GetError() == "" {
		return false
	}
	if passed, known := b.Passed[c.GetWhat()]; known {
		return passed
	}
	return !c.GetOptional() && !maps.Equal(p.configuration(), b.Configuration)
}
