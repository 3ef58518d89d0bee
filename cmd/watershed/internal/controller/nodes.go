package controller

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// maxAsked bounds the nodes that are asked for what any one of them knows.
const maxAsked = 8

// report is the region as the node of a pod describes it, or why it does not.
type report struct {
	pod    pod
	region *watershedv1.Region
	err    error
}

func (r report) responded() bool { return r.err == nil }

// region returns the region as a node describes it: that at the controller's endpoint, or else that of a ready pod.
func (c *Controller) region(ctx context.Context, pods []pod) (*watershedv1.Region, error) {
	own, err := askRegion(ctx, c.nodes, "")
	if err != nil {
		ready := lists.Filter(pods, pod.ready)
		other, ok := lists.Find(c.reports(ctx, ready[:min(len(ready), maxAsked)]), report.responded)
		if !ok {
			return nil, err
		}
		own = other.region
	}
	if own.GetPlacement().GetPlan() == 0 {
		return nil, fmt.Errorf("the node that responded for region %s does not know yet which nodes hold the region's replicas; the controller retries", own.GetName())
	}
	return own, nil
}

func (c *Controller) reports(ctx context.Context, pods []pod) []report {
	return lists.Concurrently(pods, func(p pod) report {
		node, err := c.connect(p)
		if err != nil {
			return report{pod: p, err: err}
		}
		defer node.Close()
		region, err := askRegion(ctx, node, p.Metadata.Name)
		return report{p, region, err}
	})
}

// connect returns a client for the nodes of some pods.
func (c *Controller) connect(pods ...pod) (*client.Client, error) {
	addresses := lists.Map(pods[:min(len(pods), maxAsked)], pod.address)
	return client.New(addresses, client.WithAccess(""), client.WithDialOptions(c.securing...))
}

// askRegion returns the region of the node that answers, with the residency rules that this node has in force. That must be the wanted
// node, unless wanted is "": a stale name may lead to another pod, with other rules.
func askRegion(ctx context.Context, nodes *client.Client, wanted string) (*watershedv1.Region, error) {
	ctx, cancel := context.WithTimeout(ctx, lookWithin)
	defer cancel()
	t, err := nodes.Topology(ctx)
	if err != nil {
		return nil, err
	}
	if wanted != "" && t.GetNode() != wanted {
		return nil, fmt.Errorf("node %.64s has responded at its address", t.GetNode())
	}
	own, _ := lists.Find(t.GetRegions(), func(r *watershedv1.Region) bool { return r.GetName() == t.GetRegion() })
	return own, nil
}
