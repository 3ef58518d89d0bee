package parts

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/log/mirror"
	"github.com/watershed-db/watershed/processor/worker"
	"github.com/watershed-db/watershed/region/jobs/coordinator"
)

// prove reads a source's log, or its copy, from one mark to another; see peer.Options.
func (n *Node) prove(ctx context.Context, id crdt.GenerationID, s crdt.Source, from, to crdt.Mark) (bool, error) {
	client, err := n.kafka.now()
	if err != nil {
		return false, err
	}
	var at log.Readable = n.kafka.own
	if s.Region != n.config.RegionID() {
		at = mirror.NewLog(client, s.Region)
	}
	if from.Answers == to.Answers { // nothing was asked between them
		return worker.VerifyMark(ctx, at, s, from, to, n.kafka.logger)
	}
	j, err := n.job(id)
	if err != nil {
		return false, err
	}
	return worker.VerifyMarkAndAnswers(ctx, n.config.Deployment, at, j, n.processors, n.catalogs.Of, s, n.router.Load().State(0).Catalog().Passed(id, s), from, to, n.kafka.logger)
}

// CopyEnd implements coordinator.Logs. The number of topics in a copy is at most the number of the log's incarnations. It may
// be lower: a log that was cut continues in the same topic, and a copy that is created again begins with the current topic.
func (k *cluster) CopyEnd(ctx context.Context, of crdt.Source, topicID string) (end int64, ok bool, err error) {
	client, err := k.now()
	if err != nil {
		return 0, false, err
	}
	reach, err := mirror.NewCopies(client, of.Region).Reach(ctx, log.Partition{Topic: of.Topic, Index: of.Partition})
	switch {
	case errors.Is(err, mirror.ErrNoCopy):
		return 0, false, nil
	case err == nil && (topicID != "" && reach.TopicID.String() != topicID || topicID == "" && reach.Life > of.Incarnation):
		err = fmt.Errorf("can't tell how much of partition %s has been mirrored to this region: the topic was deleted and recreated, and the mirrored records (topic id %s) are not from the version of the topic that was asked for. For recreated topics, see \"A partition is stopped\" in the runbook",
			of, reach.TopicID)
	}
	return reach.Offset, err == nil, err
}

// CopySpan implements coordinator.Mirrored.
func (k *cluster) CopySpan(ctx context.Context, of crdt.Source) (log.Span, error) {
	client, err := k.now()
	if err != nil {
		return log.Span{}, err
	}
	return mirror.NewCopies(client, of.Region).Span(ctx, log.Partition{Topic: of.Topic, Index: of.Partition})
}

// MakeCopy implements coordinator.TopicMaker.
func (k *cluster) MakeCopy(ctx context.Context, name, of string, partitions int32) error {
	client, err := k.asKafka()
	if err != nil {
		return err
	}
	return client.MakeCopy(ctx, name, of, partitions)
}

// MirrorMaker implements coordinator.Logs.
func (k *cluster) MirrorMaker(ctx context.Context, names []string) (coordinator.MirrorMaker, error) {
	if k.pulsar != nil {
		return coordinator.MirrorMaker{Whole: true}, nil
	}
	out := coordinator.MirrorMaker{From: kafka.MirrorMakerSources(names)}
	client, err := k.asKafka()
	if err != nil {
		return out, err
	}
	copies, whole, err := client.MirrorMakerCopies(ctx, names)
	for c := range copies {
		out.Copies = append(out.Copies, coordinator.MirrorMakerCopy(c))
		if !slices.Contains(out.From, c.From) {
			out.From = append(out.From, c.From) // Kafka Connect runs this MirrorMaker
		}
	}
	out.Whole = whole
	slices.Sort(out.From)
	return out, err
}
