package peer

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/members"
)

// Hello returns how this node introduces itself when it asks a peer about a shard.
func (id *Identity) Hello(at keyspace.ShardID) *peerv1.Hello {
	self, _ := id.member(id.Self)
	return &peerv1.Hello{Deployment: id.Deployment, Region: string(id.Self), Member: uint32(self.Number),
		Shard: uint32(at), Shards: uint32(id.Shards), Version: id.Version(), Format: shard.Format, Kafka: id.Cluster.ID()}
}

// Version returns the version of the protocol in which this node exchanges state.
func (id *Identity) Version() uint32 {
	if id.raised() {
		return raisedVersion
	}
	return Version
}

func (id *Identity) raised() bool { return id.Format != nil && id.Format() >= format.Newest }

func (id *Identity) isOlder(region crdt.RegionID) bool { return id.Older != nil && id.Older(region) }

// tooOld says why nothing is exchanged with a region that runs an older release.
func (id *Identity) tooOld(region string) string {
	return fmt.Sprintf("region %s runs a release that does not know the storage format of region %s. "+
		"The two exchange nothing until the nodes of %[1]s run the newer release: see docs/upgrade.md", region, id.Self)
}

// refusesRaised reports whether a refusal is that of an older release, for raisedVersion.
func refusesRaised(refusal error) bool {
	return strings.Contains(status.Convert(refusal).Message(), fmt.Sprintf(otherVersion, raisedVersion, Version))
}

// otherVersion is how every release refuses a version.
const otherVersion = "protocol version %d, this is %d"

// Removed reports whether a region was removed from the deployment.
func (id *Identity) Removed(region crdt.RegionID) bool {
	if id.Catalog == nil {
		return false
	}
	stage, _ := id.Catalog().Region(region)
	return stage == catalog.Removed
}

// removed is the reason for refusing a region that was removed from the deployment.
const removed = "removed"

// attachEntry adds to a refusal the catalog's entry by which the caller's region was removed: that region may have been away, and believe that
// it still owns what it owned.
func (id *Identity) attachEntry(refusal error) error {
	full, err := status.Convert(refusal).WithDetails(&peerv1.Removed{Regions: shard.Encode(members.NewTell(id.Catalog()))})
	if err != nil {
		return refusal
	}
	return full.Err()
}

// attachedEntry returns that entry from another region's refusal, nil if the refusal has another reason.
func (id *Identity) attachedEntry(refusal error) *members.Tell {
	for _, d := range status.Convert(refusal).Details() {
		r, ok := d.(*peerv1.Removed)
		if !ok {
			continue
		}
		c, err := shard.Decode(r.GetRegions())
		if tell, ok := c.(*members.Tell); ok && err == nil && slices.Contains(tell.Regions, catalog.RegionStage{Region: id.Self, Stage: catalog.Removed}) {
			return tell
		}
	}
	return nil
}

// check says why a caller is refused: a short reason to count by, and a text; both are empty if it is accepted.
func (id *Identity) check(h *peerv1.Hello) (reason, text string) {
	switch m, known := id.member(crdt.RegionID(h.GetRegion())); {
	case h == nil:
		return "hello", "the first message has no hello"
	case h.Version != Version && h.Version != raisedVersion:
		return "version", fmt.Sprintf(otherVersion, h.Version, Version)
	case h.Deployment != id.Deployment:
		return "deployment", fmt.Sprintf("deployment %.64q, this is %q", h.Deployment, id.Deployment)
	case !known:
		return "region", fmt.Sprintf("region %.64q is no member", h.Region)
	case id.Removed(m.Region):
		return removed, fmt.Sprintf("region %s was removed from the deployment for good", m.Region)
	case m.Region == id.Self:
		return "region", fmt.Sprintf("region %q is this one", id.Self)
	case h.Format < format.Newest && (id.raised() || id.isOlder(m.Region)):
		return "format", id.tooOld(h.Region)
	case h.Member != uint32(m.Number):
		return "member", fmt.Sprintf("region %s as member %d, it is %d", m.Region, h.Member, m.Number)
	case h.Shards != uint32(id.Shards):
		return "shards", fmt.Sprintf("%d shards, these are %d", h.Shards, id.Shards)
	case h.Shard >= h.Shards:
		return "shards", fmt.Sprintf("there is no shard %d of %d", h.Shard, h.Shards)
	}
	return "", ""
}

// refusals counts refused callers, and logs them at a limited rate. It is safe for concurrent use.
type refusals struct {
	logger hclog.Logger

	mu     sync.Mutex
	counts map[string]uint64
	logged clock.LogLimiter
}

func newRefusals(logger hclog.Logger) *refusals {
	return &refusals{logger: logger, counts: map[string]uint64{}}
}

// note counts a refusal and returns it as a status.
func (r *refusals) note(reason, text string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.counts[reason]++
	if r.logged.Due(reason) {
		r.logger.Warn("a region was refused", "reason", text, "refused", r.counts[reason])
	}
	return status.Error(codes.PermissionDenied, text)
}

func (r *refusals) snapshot() map[string]uint64 {
	r.mu.Lock()
	defer r.mu.Unlock()
	return maps.Clone(r.counts)
}
