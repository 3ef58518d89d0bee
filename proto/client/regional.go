package client

import (
	"google.golang.org/protobuf/proto"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// RegionVariable is the environment variable that names the region of WithRegion, if that option is not given.
const RegionVariable = "WATERSHED_REGION"

// WithRegion names the region whose rows are read of regional jobs, unless a selection names one. Endpoints of other regions are
// passed over for these reads, and still serve all other calls.
//
// Without a name, nodes refuse to read a job that runs in several regions.
func WithRegion(name string) Option { return func(o *options) { o.region = name } }

// inRegion returns the selection with the region whose rows it must get.
func (c *Client) inRegion(selection *watershedv1.Selection) *watershedv1.Selection {
	region := c.o.region
	if selection == nil || selection.Region != "" || region == "" {
		return selection
	}
	with := proto.CloneOf(selection)
	with.Region = region
	return with
}

// inOtherRegion reports whether a node has refused a read because its region does not have the wanted rows.
func inOtherRegion(err error) bool { return Detail(err).GetReason() == "other region" }
