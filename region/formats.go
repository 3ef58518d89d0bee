package region

import (
	"context"
	"maps"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/flow/emission"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
	"github.com/watershed-db/watershed/region/node/migrate"
	"github.com/watershed-db/watershed/region/node/peering"
	"github.com/watershed-db/watershed/region/raft/checkpoint"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/raft/placement"
	"github.com/watershed-db/watershed/region/raft/probe"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// FolderVersion is the version of everything in a data folder.
const FolderVersion = datadir.Version

// Formats returns the versions of everything that a node writes to disks, stores and connections, by name. Each package
// lists its own; internal/format/DESIGN.md describes them.
func Formats() map[string]int {
	all := map[string]int{
		"data folder": FolderVersion, "checkpoint": checkpoint.FormatVersion, "placement": placement.Version, "probe": probe.Version,
		"probe envelope": probe.EnvelopeVersion,
		"room":           probe.DiskReportVersion, "addresses": peering.AddressesVersion, "sink cursor": emission.CursorVersion,
		"messages between nodes": router.Version, "messages between regions": peer.Version,
		"readings": coordinator.EmptyRangesVersion, "checkpoint manifest": checkpoint.ManifestVersion,
		"conversion": migrate.WireVersion,
	}
	for _, of := range []map[string]int{crdt.Formats(), keyspace.Formats(), group.Formats(), shard.Formats()} {
		maps.Copy(all, of)
	}
	return all
}

// found implements reassignment.Options.Found.
func (n *Node) found(ctx context.Context) error {
	inForce := n.o.foundingFormat
	if inForce == 0 {
		inForce = n.server.Workflows.FoundingFormat(ctx)
	}
	return n.server.Workflows.Found(ctx, inForce)
}
