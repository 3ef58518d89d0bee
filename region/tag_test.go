package region

import (
	"context"
	"errors"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// A new job has a random part in what it is called in Kafka, the same one in all regions.
func TestNewJobsHaveTags(t *testing.T) {
	t.Parallel()
	regions := newClusters(t, 1, 1, "a", "b")
	id := crdt.GenerationID(regions[0].apply(0, toyJob).Job.Generation)
	var tags []catalog.Tag
	for _, c := range regions {
		until(t, "the region to know the job", func(context.Context) error {
			tag, known := c.nodes[0].node.env.Router.State(0).Catalog().Tag(id)
			if !known {
				return errors.New("it does not")
			}
			tags = append(tags, tag)
			return nil
		})
	}
	if tags[0] == (catalog.Tag{}) || tags[1] != tags[0] {
		t.Errorf("the tags are %x", tags)
	}
}
