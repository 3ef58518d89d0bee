// Package controller does for a region on Kubernetes what a StatefulSet can't: it founds the region once, raises its replication, and replaces
// outdated pods without losing a majority, or spreading a change that breaks them. The Helm chart runs it.
//
// It is a Deployment and no hook, since tools that only render a chart run hooks otherwise than Helm does, and after the pods are ready.
// What it must remember is in ConfigMaps, so it may be stopped at any time. Nodes don't depend on it.
package controller

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/proto/client"
	"github.com/watershed-db/watershed/region/raft/reassignment"
	"github.com/watershed-db/watershed/region/raft/router"
)

const (
	// busyPause lies between two rounds, and calmPause follows a failure or a round with nothing to do.
	busyPause, calmPause = time.Second, 10 * time.Second
	// callWithin bounds a call, and lookWithin the question to a node that may be down.
	callWithin, lookWithin = 30 * time.Second, 5 * time.Second
	// retryEvery is how often the checks are repeated in a settled region while one fails, so that a past outage excuses no later change.
	retryEvery = time.Minute
)

// Options configures a Controller.
type Options struct {
	API            string // the URL of Kubernetes' API server
	ServiceAccount string // the directory with its ca.crt, and the token
	Namespace      string
	// Values identifies the values that this controller was rendered with. It acts only while the StatefulSet has the same, so it does not
	// report an upgrade as done before that has been applied, and an earlier controller stands still.
	Values      string
	Found       bool
	Without     []string // regions that need not answer at the founding
	Replication uint32   // 0: as it is
	ConfigMap   string   // the one with the nodes' file
	SkipCheck   bool     // replace pods even if new residency rules would stop a job, or replaced pods fail their checks
	Access      string   // the directory with the nodes' certificate; "" for plain text
}

// Controller is safe for concurrent use, except for Run.
type Controller struct {
	o        Options
	cluster  *kubernetes
	nodes    *client.Client
	conns    *router.Conns     // to single nodes
	securing []grpc.DialOption // nil for plain text
	logger   hclog.Logger
	last     atomic.Pointer[step]
	tried    time.Time // when the nodes last ran their checks
}

// New connects to nothing yet.
func New(o Options, nodes *client.Client, logger hclog.Logger) (*Controller, error) {
	cluster, err := newKubernetes(o)
	if err != nil {
		return nil, fmt.Errorf("load the pod's Kubernetes service account: %w", err)
	}
	var securing []grpc.DialOption
	if o.Access != "" {
		if securing, err = secure.Folder(o.Access).DialOptions(); err != nil {
			return nil, fmt.Errorf("load the TLS credentials for connecting to the nodes: %w", err)
		}
	}
	conns := router.NewConns(append(router.DialOptions(), securing...)...)
	c := &Controller{o: o, cluster: cluster, nodes: nodes, conns: conns, securing: securing, logger: logger}
	c.last.Store(new(waiting("the controller has just started")))
	return c, nil
}

// ServeHTTP answers with 200 if nothing is left to do, and otherwise with 503. The body says what the controller does.
func (c *Controller) ServeHTTP(w http.ResponseWriter, _ *http.Request) {
	s := c.last.Load()
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if s.action != settled {
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	fmt.Fprintln(w, s.text)
}

// Run works until ctx ends.
func (c *Controller) Run(ctx context.Context) {
	defer c.cluster.web.CloseIdleConnections()
	defer c.conns.Close()
	for {
		s, err := c.round(ctx)
		if ctx.Err() != nil {
			return
		}
		level, pause := hclog.Info, busyPause
		if err != nil {
			s = step{action: wait, text: fmt.Sprintf("%s has failed, and is tried again: %v", s.text, err)}
			level = hclog.Warn
		}
		if err != nil || s.action == settled || s.action == hold {
			pause = calmPause
		}
		if c.last.Swap(&s).text != s.text {
			c.logger.Log(level, s.text)
		}
		clock.Sleep(ctx, pause)
	}
}

func (c *Controller) round(ctx context.Context) (step, error) {
	v, err := c.observe(ctx)
	if err != nil {
		return step{text: "reading from Kubernetes"}, err
	}
	if v.region == nil && !slices.ContainsFunc(v.pods, pod.ready) && (v.marked || slices.ContainsFunc(v.pods, v.outdated)) {
		file, err := c.cluster.nodeFile(ctx, c.o.ConfigMap)
		if err != nil {
			return step{text: "reading from Kubernetes"}, err
		}
		v.empty = countEmpty(ctx, c.conns, file.Deployment, lists.Map(v.pods, pod.node))
	}
	s := decide(c.o, v)
	ctx, cancel := context.WithTimeout(ctx, callWithin)
	defer cancel()
	if s.record != nil {
		if err := c.cluster.record(ctx, v.set, s.record); err != nil {
			return step{text: "recording the nodes' checks"}, err
		}
	}
	switch s.action {
	case found:
		if _, err = c.nodes.FoundRegion(ctx, c.o.Without...); err == nil {
			err = c.cluster.mark(ctx)
		}
	case mark:
		err = c.cluster.mark(ctx)
	case replicate:
		_, err = c.nodes.Replicate(ctx, v.region.GetName(), c.o.Replication)
	case evict:
		err = c.cluster.evict(ctx, s.pod)
	case remove:
		err = c.cluster.delete(ctx, s.pod)
	case wait, hold, check, try, settled:
	}
	return s, err
}

// observe reads from Kubernetes twice: to learn which nodes to ask, and after that, since they may be slow and the pods' states must be fresh.
func (c *Controller) observe(ctx context.Context) (view, error) {
	first, err := c.cluster.look(ctx)
	if err != nil {
		return first, err
	}
	first.region, first.silence = c.region(ctx, first.pods)
	if next := decide(c.o, first).action; next == try || (next == settled && first.baseline.hasFailures() && time.Since(c.tried) > retryEvery) {
		first.trials, err = c.trials(ctx, first.pods)
		if err != nil {
			return first, err
		}
		c.tried = time.Now()
	}
	if decide(c.o, first).action == check {
		first.checked, first.objection = first.set.Status.UpdateRevision, c.checkResidency(ctx, lists.Filter(first.pods, first.outdated))
	}
	v, err := c.cluster.look(ctx)
	v.region, v.silence, v.checked, v.objection = first.region, first.silence, first.checked, first.objection
	v.trials = first.trials
	return v, err
}

// countEmpty returns how many of some nodes answer that they hold no data. One that is restoring a checkpoint does not answer.
func countEmpty(ctx context.Context, conns *router.Conns, deployment string, nodes []router.Node) int {
	return lists.Count(lists.Concurrently(nodes, func(n router.Node) bool {
		heard, err := reassignment.AskHolding(ctx, conns, deployment, n, false)
		return err == nil && heard.Blank
	}), func(empty bool) bool { return empty })
}
