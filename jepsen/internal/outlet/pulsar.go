package outlet

import (
	"context"
	"fmt"

	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
)

// AddPulsar gives the nodes the target of Pulsar's outlets.
func AddPulsar(s *stage.Stage) { addTarget(s, "pulsar", "bus", "env:"+stage.PulsarEnv) }

// Pulsar creates a topic for a job's rows in the stage's Pulsar, to which all regions write. Call it in a workload's Setup.
func Pulsar(ctx context.Context, s *stage.Stage, job Job) (Outlet, error) {
	t, err := stream.NewTopicIn(ctx, s, s.Cluster.DataRegions()[:1], job.Name+"-rows", rowPartitions)
	if err != nil {
		return Outlet{}, err
	}
	return Outlet{Kind: "Pulsar", Host: stage.Broker(s.Cluster.Regions[0].Name),
		Entry: "{pulsar: {target: bus, topic: " + t.Name + "}}", AtLeastOnce: true, Reader: &messages{Topic: t}}, nil
}

type messages struct {
	*stream.Topic
	taken    int
	contents Contents
}

// Read implements Reader.
func (m *messages) Read(ctx context.Context) (Contents, error) {
	if err := m.CatchUp(ctx); err != nil {
		return Contents{}, err
	}
	for _, r := range m.Records()[m.taken:] {
		m.taken++
		m.contents.add(fmt.Sprintf("%d@%d at %.2f s", r.Partition, r.Offset, r.Arrived.Seconds()), r.Value)
	}
	return m.contents, nil
}
