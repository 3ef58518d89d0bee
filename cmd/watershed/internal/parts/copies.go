package parts

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/log/maker"
	"github.com/watershed-db/watershed/log/mirror"
	"github.com/watershed-db/watershed/processor/worker"
	"github.com/watershed-db/watershed/region/coordinator"
)

// copied is another region's log, read from its copy in this region's cluster.
type copied struct {
	mirror.Copies
	ends *mirror.Ends
}

func newCopied(client *kafka.Client, region crdt.RegionID) copied {
	c := mirror.NewCopies(client, region)
	return copied{c, mirror.NewEnds(c)}
}

// copies returns the function that finds the copy of another region's log.
func (k *cluster) copies(client *kafka.Client) func(crdt.RegionID) worker.Log {
	return func(region crdt.RegionID) worker.Log { return newCopied(client, region) }
}

// Open implements worker.Log.
func (c copied) Open(logger hclog.Logger) (worker.Reader, error) {
	r, err := c.NewReader(kafka.ReaderConfig{Progress: true}, logger)
	if err != nil {
		return nil, err
	}
	return copyReader{r}, nil
}

// copyReader stops a partition without a usable copy on its own, so that the other partitions of its region are still read.
type copyReader struct{ *mirror.Reader }

func (r copyReader) Assign(ctx context.Context, positions ...log.Position) []error {
	errs := r.Reader.Assign(ctx, positions...)
	for i, err := range errs {
		errs[i] = unusable(err)
	}
	return errs
}

func (r copyReader) Poll(ctx context.Context, limit int) ([]log.Batch, error) {
	batches, err := r.Reader.Poll(ctx, limit)
	for i := range batches {
		batches[i].Err = unusable(batches[i].Err)
	}
	return batches, err
}

func unusable(err error) error {
	if errors.Is(err, mirror.ErrNoCopy) || errors.Is(err, mirror.ErrOtherOrigin) || errors.Is(err, mirror.ErrFormat) {
		return fmt.Errorf("%w: %w", log.ErrUnusableCopy, err)
	}
	return err
}

// Ends implements worker.Log. It leaves out copies that can't report their end at the moment.
func (c copied) Ends(ctx context.Context, partitions ...log.Partition) (map[log.Partition]log.End, error) {
	heard, err := c.ends.Of(ctx, partitions...)
	out := make(map[log.Partition]log.End, len(heard))
	for p, end := range heard {
		out[p] = log.End{Committed: end, Written: log.UnknownEnd}
	}
	return out, err
}

// prove reads a source's log, or its copy, from one mark to another; see peer.Options.
func (n *Node) prove(ctx context.Context, id crdt.GenerationID, s crdt.Source, from, to crdt.Mark) (bool, error) {
	client, err := n.kafka.now()
	if err != nil {
		return false, err
	}
	var at worker.Log = worker.Cluster{Client: client}
	if s.Region != n.config.RegionID() {
		at = n.kafka.copies(client)(s.Region)
	}
	if from.Answers == to.Answers { // nothing was asked between them
		return worker.Leads(ctx, at, s, from, to, n.kafka.logger)
	}
	j, err := n.job(id)
	if err != nil {
		return false, err
	}
	return worker.LeadsAsking(ctx, at, j, n.processors, n.catalogs.Of, s, n.router.Load().State(0).Registry().Passed(id, s), from, to, n.kafka.logger)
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
		err = fmt.Errorf("can't tell how much of %s its copy holds: the copy follows topic %s, number %d of that name",
			of, reach.TopicID, reach.Life+1)
	}
	return reach.Offset, err == nil, err
}

// Maker implements coordinator.Logs.
func (k *cluster) Maker(ctx context.Context, names []string) (coordinator.Maker, error) {
	out := coordinator.Maker{From: maker.From(names)}
	client, err := k.now()
	if err != nil {
		return out, err
	}
	copies, whole, err := maker.Copies(ctx, client, names)
	for c := range copies {
		out.Copies = append(out.Copies, coordinator.MadeCopy(c))
		if !slices.Contains(out.From, c.From) {
			out.From = append(out.From, c.From) // Kafka Connect runs this MirrorMaker
		}
	}
	out.Whole = whole
	slices.Sort(out.From)
	return out, err
}
