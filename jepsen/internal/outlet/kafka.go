package outlet

import (
	"context"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/versions"
)

// rowPartitions is how many a topic of rows has.
const rowPartitions = 2

// Kafka creates a topic for a job's rows in each region. It needs the brokers, so call it in a workload's Setup.
func Kafka(ctx context.Context, s *stage.Stage, job Job) (Outlet, error) {
	t, err := stream.NewTopic(ctx, s, job.Name+"-rows", rowPartitions)
	if err != nil {
		return Outlet{}, err
	}
	return OfTopic(t), nil
}

// OfTopic returns a Kafka sink in a topic that exists.
func OfTopic(t *stream.Topic) Outlet {
	return Outlet{Kind: "Kafka", Entry: "{kafka: {topic: " + t.Name + "}}", Regional: true, Reader: &topic{Topic: t}}
}

// rowMember ends the key of a selected row. Its record's key lacks it, unless the key has nothing else.
var rowMember = regexp.MustCompile(`,"row":"(?:[^"\\]|\\.)*"}$`)

// isKeyOf reports whether a record with a version must have that key. A sweep has one of its own, which begins with its shard.
func isKeyOf(v versions.Version, key string) bool {
	if v.Sweep {
		return strings.HasPrefix(key, `{"shard":"`+v.Shard+`","sweep":`)
	}
	return key == rowMember.ReplaceAllString(v.ID.Key, "}")
}

type topic struct {
	*stream.Topic
	taken    int // records
	contents Contents
}

// Read implements Reader.
func (t *topic) Read(ctx context.Context) (Contents, error) {
	if err := t.CatchUp(ctx); err != nil {
		return Contents{}, err
	}
	return t.arrived(), nil
}

func (t *topic) arrived() Contents {
	for _, r := range t.Records()[t.taken:] {
		t.take(r)
	}
	return t.contents
}

func (t *topic) take(r stream.Record) {
	t.taken++
	place := fmt.Sprintf("%s/%d@%d at %.2f s", r.Region, r.Partition, r.Offset, r.Arrived.Seconds())
	epoch, badEpoch := strconv.ParseUint(r.Headers["epoch"], 10, 64)
	switch v, err := versions.Parse(r.Value, r.Headers["generation"], epoch); {
	case badEpoch != nil:
		t.contents.flaw("%s has no epoch: %v", place, r.Headers)
	case err != nil:
		t.contents.flaw("%s: %v", place, err)
	case !isKeyOf(v, string(r.Key)):
		t.contents.flaw("%s has the key %s, and the row %s", place, r.Key, r.Value)
	default:
		t.contents.Versions = append(t.contents.Versions, Version{Version: v, Place: place, Region: r.Region, Ordered: true, Arrived: r.Arrived})
	}
}
