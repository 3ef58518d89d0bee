package region

import (
	"context"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// A new job has a random part in what it is called in Kafka, the same one in all regions, but where an earlier format is in force: there
// an older build may still come back.
func TestNewJobsHaveTags(t *testing.T) {
	t.Parallel()
	regions := newClusters(t, 1, 1, "a", "b")
	tags := func(name string) (list []registry.Tag) {
		id := crdt.GenerationID(regions[0].apply(0, strings.Replace(toyJob, "name: toy", "name: "+name, 1)).Job.Generation)
		for _, c := range regions {
			until(t, "the region to know the job", func(context.Context) error {
				tag, known := c.nodes[0].node.env.Router.State(0).Registry().Tag(id)
				if !known {
					return errors.New("it does not")
				}
				list = append(list, tag)
				return nil
			})
		}
		return list
	}
	if got := tags("first"); got[0] != (registry.Tag{}) && regions[0].nodes[0].node.env.Router.State(0).Format < 2 || got[1] != got[0] {
		t.Errorf("with format 1 in force the tags are %x", got)
	}
	regions[0].raise(2)
	if got := tags("second"); got[0] == (registry.Tag{}) || got[1] != (registry.Tag{}) && got[1] != got[0] {
		t.Errorf("with format 2 in force in the owner's region alone the tags are %x", got)
	}
	regions[1].raise(2)
	if got := tags("third"); got[0] == (registry.Tag{}) || got[1] != got[0] {
		t.Errorf("with format 2 in force everywhere the tags are %x", got)
	}
}

// raise puts a format in force in the region, once all regions say that they know it.
func (c *cluster) raise(format uint32) {
	c.t.Helper()
	until(c.t, "the format to be in force", func(ctx context.Context) error {
		ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
		defer cancel()
		_, err := watershedv1.NewClusterServiceClient(c.conn(0)).Raise(ctx, &watershedv1.RaiseRequest{Format: format})
		return err
	})
}
