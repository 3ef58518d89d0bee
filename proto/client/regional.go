package client

import (
	"cmp"
	"sync"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// RegionVariable is the environment variable that names the region of WithRegion, if that option is not given.
const RegionVariable = "WATERSHED_REGION"

// WithRegion names the region whose rows are read of regional jobs, unless a selection names one. Endpoints of other regions are
// passed over for these reads, and still serve all other calls.
//
// With "" the Client reads each regional job in the first region that answers, tells of that, and from then on reads it in no other.
func WithRegion(name string) Option { return func(o *options) { o.region = name } }

// WithRegionNotice calls f when the Client has chosen the region of a job by itself. By default that is a warning on standard error.
func WithRegionNotice(f func(job, region string)) Option {
	return func(o *options) { o.regionNotice = f }
}

func logRegion(job, region string) {
	hclog.Default().Warn("watershed: the job is regional, and only the rows of one region are read; choose it with client.WithRegion or "+RegionVariable,
		"job", job, "region", region)
}

// maxChosen bounds the jobs whose region a Client remembers. A further one is told of at each read.
const maxChosen = 4096

// chosenRegions has the regions that a Client has chosen, by the exact name that was read. NAME-v2 may be a generation of NAME, but
// also a job of its own that runs elsewhere.
type chosenRegions struct {
	mu    sync.Mutex
	byJob map[string]string
}

func (c *chosenRegions) of(job string) string {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.byJob[job]
}

// choose takes a region for a job unless it has one, and returns the one that it had.
func (c *chosenRegions) choose(job, region string) (earlier string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byJob == nil {
		c.byJob = map[string]string{}
	}
	if earlier = c.byJob[job]; earlier == "" && len(c.byJob) < maxChosen {
		c.byJob[job] = region
	}
	return earlier
}

// inRegion returns the selection with the region whose rows it must get, as far as that is settled.
func (c *Client) inRegion(selection *watershedv1.Selection) *watershedv1.Selection {
	region := cmp.Or(c.o.region, c.chosen.of(selection.GetJob()))
	if selection == nil || selection.Region != "" || region == "" {
		return selection
	}
	with := proto.CloneOf(selection)
	with.Region = region
	return with
}

// settleRegion chooses the region that has answered a selection without one. It fails if another read has chosen another meanwhile, so
// that this one is tried again.
func (c *Client) settleRegion(sent *watershedv1.Selection, answer *watershedv1.Columns) error {
	region := answer.GetRegion()
	if region == "" || sent.GetRegion() != "" {
		return nil
	}
	switch earlier := c.chosen.choose(sent.GetJob(), region); {
	case earlier == "" && c.o.regionNotice != nil:
		c.o.regionNotice(sent.GetJob(), region)
	case earlier != "" && earlier != region:
		return status.Errorf(codes.Unavailable, "this client reads job %s from region %s, but the response came from region %s. Each region has different results for this job, so the response is discarded: try again", sent.GetJob(), earlier, region)
	}
	return nil
}

// inOtherRegion reports whether a node has refused a read because its region does not have the wanted rows.
func inOtherRegion(err error) bool { return Detail(err).GetReason() == "other region" }
