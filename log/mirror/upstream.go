package mirror

import (
	"context"
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/log"
)

// upstream is the place to read one topic from: its origin, or another region's copy of it. It belongs to one goroutine.
type upstream interface {
	// region returns the region whose cluster is read.
	region() crdt.RegionID
	// describe returns the topic's number of partitions and its settings. It is called first.
	describe(ctx context.Context) (partitions int32, settings map[string]string, err error)
	// count returns the number of partitions at this moment, or 0 if that can't have risen.
	count(ctx context.Context) (int32, error)
	// find returns the encoder that continues a partition's copy, which reaches to own (nil: there is no copy yet), and the
	// position where reading begins.
	find(ctx context.Context, p log.Partition, own *Reach) (*encoder, log.Position, error)
	// Open returns a consumer that names partitions and offsets as the origin does.
	Open(logger hclog.Logger) (log.Consumer, error)
	// ends returns the committed ends of the origin's partitions.
	ends(ctx context.Context) (map[int32]end, error)
}

// end is the offset below which an origin's partition was committed, and when that was heard.
type end struct {
	offset int64
	heard  time.Time
}

// originUpstream reads a topic at its origin.
type originUpstream struct {
	config *Config
	client Client
	topic  string
	id     log.TopicID // set by describe
}

func (f *originUpstream) region() crdt.RegionID { return f.config.From.Region }

func (f *originUpstream) describe(ctx context.Context) (int32, map[string]string, error) {
	found, err := f.client.Describe(ctx, f.topic)
	if err != nil {
		return 0, nil, err
	}
	topic, ok := found[f.topic]
	switch {
	case !ok:
		return 0, nil, fmt.Errorf("region %s has no topic %s", f.config.From.Region, f.topic)
	case topic.Refused != nil:
		return 0, nil, fmt.Errorf("topic %s of %s: %w", f.topic, f.config.From.Region, topic.Refused)
	case topic.Compacted:
		return 0, nil, fmt.Errorf("%w: the source topic is compacted, and only topics with `cleanup.policy=delete` are supported", errTopic)
	}
	f.id = topic.ID
	if err := f.refuseCopy(ctx); err != nil {
		return 0, nil, err
	}
	settings, err := f.client.Settings(ctx, f.topic)
	return topic.Partitions, settings, err
}

func (f *originUpstream) count(ctx context.Context) (int32, error) {
	counts, err := f.client.Partitions(ctx, f.topic)
	return counts[f.topic], err
}

// refuseCopy checks whether a topic that is named like a copy is one, before anything is created for it. An empty topic can't
// tell.
func (f *originUpstream) refuseCopy(ctx context.Context) error {
	if !namedAsCopy(f.topic) {
		return nil
	}
	spans, err := f.client.Spans(ctx, f.topic)
	if err != nil {
		return err
	}
	for p, span := range spans {
		for at := span.Start; at < span.End; {
			records, next, err := f.client.Fetch(ctx, p, at, oneBatch)
			switch {
			case err != nil:
				return err
			case len(records) > 0:
				t := newEncoder(Origin{Region: f.config.From.Region, Partition: p, TopicID: f.id}, at)
				if _, err := t.record(nil, &records[0]); err != nil {
					return fmt.Errorf("%w: %w", errTopic, err)
				}
				return nil
			}
			at = max(next, at+1)
		}
	}
	return errors.New("the topic is not mirrored yet, because it is empty and is named like a mirrored copy. Mirroring starts if its first record shows that it is not a copy; no action is needed")
}

// find continues a copy only if the origin still holds what was copied.
func (f *originUpstream) find(ctx context.Context, p log.Partition, own *Reach) (*encoder, log.Position, error) {
	at := log.Position{Partition: p, TopicID: f.id}
	if own != nil && own.TopicID == f.id {
		at.Offset = own.Next
		return resumeEncoder(f.config.From.Region, *own), at, f.unchanged(ctx, own)
	}
	origin := Origin{Region: f.config.From.Region, Partition: p, TopicID: f.id}
	if own != nil {
		if f.config.Renewed[f.topic] != f.id {
			return nil, at, fmt.Errorf("%w: the source topic's id is now %s, but the id of the topic mirrored so far was %s. Mirroring of the topic stops: see \"A copy of another region's topic has stopped\" in the runbook", log.ErrTopicReplaced, f.id, own.TopicID)
		}
		origin.Life = own.Life + 1
	}
	spans, err := f.client.Spans(ctx, p.Topic)
	at.Offset = spans[p].Start
	return newEncoder(origin, at.Offset), at, err
}

// unchanged checks that the origin still holds the last copied record. If retention has removed that record, it proves
// nothing. Whether the origin still reaches the copy's end is checked when reading begins.
func (f *originUpstream) unchanged(ctx context.Context, r *Reach) error {
	if r.Last == (crdt.Hash{}) {
		return nil
	}
	rec, err := f.client.At(ctx, r.Partition, r.Offset-1)
	switch {
	case errors.Is(err, log.ErrRecordsGone):
		return nil
	case errors.Is(err, log.ErrNoRecord):
		return fmt.Errorf("%w: the source partition no longer has the record that was mirrored from offset %d. Mirroring of the partition stops: see \"A copy of another region's topic has stopped\" in the runbook", log.ErrRewritten, r.Offset-1)
	case err != nil:
		return err
	}
	if rec.Hash(new(crdt.Hasher)) != r.Last {
		return fmt.Errorf("%w: the source partition's record at offset %d differs from the one that was mirrored. Mirroring of the partition stops: see \"A copy of another region's topic has stopped\" in the runbook", log.ErrRewritten, r.Offset-1)
	}
	return nil
}

func (f *originUpstream) Open(logger hclog.Logger) (log.Consumer, error) {
	return f.client.Open(logger)
}

func (f *originUpstream) ends(ctx context.Context) (map[int32]end, error) {
	spans, err := f.client.Spans(ctx, f.topic)
	out, now := make(map[int32]end, len(spans)), time.Now()
	for p, span := range spans {
		out[p.Index] = end{span.End, now}
	}
	return out, err
}

// relayUpstream reads a topic from another region's copy of it.
type relayUpstream struct {
	Copies
	client Client
	holder crdt.RegionID // the region that has the copy
	topic  string
}

func (f *relayUpstream) region() crdt.RegionID { return f.holder }

func (f *relayUpstream) describe(ctx context.Context) (int32, map[string]string, error) {
	name := Topic(f.Copies.region, f.topic)
	found, err := f.client.Describe(ctx, name)
	if err != nil {
		return 0, nil, err
	}
	topic, ok := found[name]
	if !ok {
		return 0, nil, fmt.Errorf("%w in %s", ErrNoCopy, f.holder)
	}
	if topic.Refused != nil {
		return 0, nil, fmt.Errorf("topic %s of %s: %w", name, f.holder, topic.Refused)
	}
	settings, err := f.client.Settings(ctx, name)
	if n, parseErr := strconv.Atoi(settings[messageBytes]); parseErr == nil {
		settings[messageBytes] = strconv.Itoa(n - 2*entryRoom) // undo what that copy got in addition to the origin's limit
	}
	return topic.Partitions, settings, err
}

func (f *relayUpstream) count(ctx context.Context) (int32, error) {
	name := Topic(f.Copies.region, f.topic)
	counts, err := f.client.Partitions(ctx, name)
	return counts[name], err
}

// find makes the reader compare the last copied record with the same one in the other copy.
func (f *relayUpstream) find(ctx context.Context, p log.Partition, own *Reach) (*encoder, log.Position, error) {
	if own != nil {
		at := own.Position
		return resumeEncoder(f.Copies.region, *own), at, nil
	}
	reach, start, err := f.begin(ctx, p)
	at := log.Position{Partition: p, TopicID: reach.TopicID, Offset: start}
	return newEncoder(Origin{Region: f.Copies.region, Partition: p, TopicID: reach.TopicID, Life: reach.Life}, start), at, err
}

func (f *relayUpstream) ends(ctx context.Context) (map[int32]end, error) {
	reaches, err := f.reaches(ctx, f.topic)
	out := make(map[int32]end, len(reaches))
	for i, r := range reaches {
		out[i] = end{r.End, time.UnixMilli(r.Heard)}
	}
	return out, err
}
