package stored

import (
	"context"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/watershed-db/watershed/log"
)

// changingCluster has one partition that returns no records. Its end is another one each time that it is asked for.
type changingCluster struct {
	log.Cluster
	ends []log.End // the last one stays
}

var onlyPartition = log.Partition{Topic: "out"}

func (*changingCluster) Spans(context.Context, ...string) (map[log.Partition]log.Span, error) {
	return map[log.Partition]log.Span{onlyPartition: {}}, nil
}

func (c *changingCluster) Ends(context.Context, ...log.Partition) (map[log.Partition]log.End, error) {
	end := c.ends[0]
	if len(c.ends) > 1 {
		c.ends = c.ends[1:]
	}
	return map[log.Partition]log.End{onlyPartition: end}, nil
}

func (*changingCluster) Fetch(_ context.Context, _ log.Partition, at int64, _ int32) ([]log.Record, int64, error) {
	return nil, at, nil
}

func TestAReadWaitsForAnOpenTransactionButNotForARecreatedTopic(t *testing.T) {
	for want, ends := range map[string][]log.End{
		"an open transaction": {{Committed: 0, Written: 5}},
		"recreated":           {{Committed: 5, Written: 5}, {}},
	} {
		synctest.Test(t, func(t *testing.T) {
			topic := &Topic{Cluster: &changingCluster{ends: ends}, Name: "out"}
			err := topic.Records(t.Context(), func(*log.Record) error { return nil })
			if err == nil || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want an error that says %q", err, want)
			}
		})
	}
}
