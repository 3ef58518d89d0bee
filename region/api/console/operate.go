package console

import (
	"cmp"
	"fmt"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func (v *visit) cluster() watershedv1.ClusterServiceClient {
	return watershedv1.NewClusterServiceClient(v.api)
}

var checkpoint = action{watershedv1.ClusterService_Checkpoint_FullMethodName, func(v *visit) (proposal, error) {
	return proposal{
		Title:   "Checkpoint " + v.node.Region,
		Effect:  []string{"Uploads the current state of every shard of this region to the object store. The shards keep serving meanwhile."},
		Command: []string{"checkpoint", "now"},
		Button:  "Make a checkpoint",
		run: func() (string, error) {
			made, err := v.cluster().Checkpoint(v.ctx, &watershedv1.CheckpointRequest{})
			return fmt.Sprintf("Checkpoint %d is complete, and has %s.", made.GetCheckpoint().GetId(), size(made.GetCheckpoint().GetBytes())), err
		},
	}, nil
}}

var drainNode = action{watershedv1.ClusterService_DrainNode_FullMethodName, func(v *visit) (proposal, error) {
	node := v.FormValue("node")
	return proposal{
		Title: "Drain " + node,
		Effect: []string{"Moves all replicas of " + node + " to the other nodes of " + v.node.Region + ". The shards keep serving meanwhile.",
			"It is refused if the other nodes are too few. You can readmit the node later."},
		Command: []string{"node", "drain", node},
		Button:  "Drain",
		run: func() (string, error) {
			_, err := v.cluster().DrainNode(v.ctx, &watershedv1.DrainNodeRequest{Id: node})
			return node + " is draining.", err
		},
	}, nil
}}

var readmitNode = action{watershedv1.ClusterService_AddNode_FullMethodName, func(v *visit) (proposal, error) {
	node := v.FormValue("node")
	return proposal{
		Title:   "Readmit " + node,
		Effect:  []string{"Ends the draining of " + node + ", and gives it its share of the region's replicas again."},
		Command: []string{"node", "add", node},
		Button:  "Readmit",
		run: func() (string, error) {
			_, err := v.cluster().AddNode(v.ctx, &watershedv1.AddNodeRequest{Id: node})
			return node + " takes replicas again.", err
		},
	}, nil
}}

var rebuildNode = action{watershedv1.ClusterService_Rebuild_FullMethodName, func(v *visit) (proposal, error) {
	node := cmp.Or(v.FormValue("node"), v.node.ID)
	return proposal{
		Title:   "Rebuild the damaged replicas of " + node,
		Effect:  []string{"Drops the replicas that " + node + " found damaged, and copies them again from their leaders. The other nodes keep serving."},
		Command: []string{"shard", "rebuild", "--node", node},
		Button:  "Rebuild",
		run: func() (string, error) {
			out, err := v.cluster().Rebuild(v.ctx, &watershedv1.RebuildRequest{Node: node})
			return fmt.Sprintf("%s has rebuilt %s.", node, plural(len(out.GetShards()), "replica")), err
		},
	}, nil
}}
