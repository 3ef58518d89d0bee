package player

import (
	"cmp"

	"github.com/watershed-db/watershed/cmd/watershed/internal/dev"
	"github.com/watershed-db/watershed/failover/drill"
)

// Planned returns the options for the deployment that a drill asks for, without a folder, and the place that it will be.
func Planned(d drill.Deployment) (dev.Options, drill.Topology) {
	if len(d.Regions) == 0 {
		d.Regions = []string{"us-east", "eu-west"}
	}
	o := dev.Options{Regions: d.Regions, Nodes: cmp.Or(d.Nodes, 1), Shards: cmp.Or(d.Shards, 4), Witness: d.Witness, Delay: d.Delay}
	place := drill.Topology{Shards: o.Shards, Witness: o.Witness, Hands: true, Owner: o.Regions[0]}
	for _, name := range o.Regions {
		r := drill.Region{Name: name}
		for i := range o.Nodes {
			r.Nodes = append(r.Nodes, dev.NodeID(name, i))
		}
		place.Regions = append(place.Regions, r)
	}
	if o.Witness != "" {
		place.Regions = append(place.Regions, drill.Region{Name: o.Witness, Nodes: []string{dev.NodeID(o.Witness, 0)}})
	}
	return o, place
}
