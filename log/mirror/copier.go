package mirror

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"strconv"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/log"
)

const (
	// pollLimit and transactionRecords bound the records of a poll and of a transaction.
	pollLimit, transactionRecords = 8192, 64 << 10
	// openers bounds how many partitions are looked up at the same time.
	openers = 8
	// openWithin bounds how long a topic waits for partitions whose cluster sends nothing.
	openWithin = time.Minute
	// firstPause and maxPause bound the pause before a topic is retried.
	firstPause, maxPause = 250 * time.Millisecond, 10 * time.Second
	// standbyHeartbeats is how many heartbeats the end of a copy must stand still before a fenced mirror takes the copy over again.
	standbyHeartbeats = 5
	// minBatch and maxBatch bound the bytes of a copy's batch before compression. If the copy refuses a batch as too large,
	// the mirror retries with twice the limit.
	minBatch, maxBatch = 1 << 20, 64 << 20
	// entryRoom bounds by how much a copied record may be larger than the original.
	entryRoom = 1 << 10
)

// permanent reports whether an error ends the copying of a partition. A missing topic is not final: it may come back, and its id
// tells whether it is the same.
func permanent(err error) bool {
	return log.Unfit(err) || errors.Is(err, ErrOtherOrigin) || errors.Is(err, ErrCopy) || errors.Is(err, ErrFormat)
}

// errGrown starts a topic's copying again because the topic has more partitions.
var errGrown = errors.New("the source topic has gained partitions, so mirroring of it restarts")

// copier copies one topic, with all its partitions in common transactions. It is one goroutine.
type copier struct {
	m                *Mirror
	topic            string
	logger           hclog.Logger
	batch            int32         // bound on a batch's bytes
	stopped          map[stop]bool // partitions that are stopped: by the origin for good, by another copy until the origin answers again
	missedHeartbeats int           // how many times in a row the origin has not answered
	pauseFor         time.Duration
	failing          map[int32]bool // partitions that could not be read or opened in the last attempt

	// For the current attempt:
	upstream       upstream
	partitions     int32 // number of partitions in upstream when it was opened
	encoders       map[int32]*encoder
	ends           map[int32]end // of the origin, as last known
	idleHeartbeats int           // number of heartbeats without records
	paused         pauses

	messages []log.Message // memory of the last write, to be used again
}

// stop is a partition that can't continue from what a region holds.
type stop struct {
	at        crdt.RegionID
	partition int32
}

func newCopier(m *Mirror, topic string) *copier {
	return &copier{m: m, topic: topic, batch: minBatch, pauseFor: pauseFor, stopped: map[stop]bool{}, failing: map[int32]bool{},
		logger: m.config.Logger.With("topic", fmt.Sprintf("%s/%s", m.config.From.Region, topic))}
}

func (c *copier) partition(i int32) log.Partition { return log.Partition{Topic: c.topic, Index: i} }

// run copies until ctx ends or the topic turns out to be impossible to copy.
func (c *copier) run(ctx context.Context) {
	backoff, said := clock.Backoff{First: firstPause, Last: maxPause}, ""
	for ctx.Err() == nil {
		began := time.Now()
		err := c.choose(ctx)
		if err == nil {
			err = c.attempt(ctx)
		}
		if ctx.Err() != nil {
			return
		}
		if time.Since(began) > maxPause {
			backoff.Reset()
		}
		switch {
		case errors.Is(err, errGrown), errors.Is(err, errSwitchFeed), errors.Is(err, errPauseOver):
			continue
		case errors.Is(err, errTopic):
			c.logger.Error("the topic is not mirrored", "error", err)
			c.setState(Stopped, err)
			return
		case errors.Is(err, log.ErrFenced):
			c.logger.Warn("another mirror writes this copy; standing by", "error", err)
			c.setState(Standby, err)
			c.standBy(ctx)
			continue
		case errors.Is(err, kerr.MessageTooLarge) && c.batch < maxBatch:
			c.batch *= 2
			c.logger.Info("a batch was too large for the copy, allowing more", "bytes", c.batch)
			continue
		}
		level := hclog.Warn
		if err.Error() == said {
			level = hclog.Debug // it was logged as a warning already
		}
		said = err.Error()
		c.logger.Log(level, "the topic can't be mirrored now; retrying", "error", err, "in", backoff.Pause())
		c.setState(Retrying, err)
		if !backoff.Sleep(ctx) {
			return
		}
	}
}

// setState records a state for all partitions that are not stopped.
func (c *copier) setState(state State, err error) {
	note := func(s *Status) {
		s.State, s.Err, s.Via = state, err, ""
		if state == Relaying {
			s.Via = c.upstream.region()
		}
	}
	if len(c.encoders) == 0 && len(c.stopped) == 0 { // no partition is known: the first stands for all
		c.m.updateStatus(c.partition(0), note)
	}
	for i := range c.encoders {
		c.m.updateStatus(c.partition(i), note)
	}
}

// stop ends the copying of one partition. If the origin is the reason, the partition stays stopped until the mirror is
// restarted. If another region's copy is the reason, it stays stopped until the origin answers, since only the origin decides.
func (c *copier) stop(i int32, err error) {
	c.stopped[stop{c.upstream.region(), i}] = true
	delete(c.encoders, i)
	if c.relays() {
		err = fmt.Errorf("the mirrored copy in region %s does not continue where this region's copy ends: %w", c.upstream.region(), err)
	}
	c.logger.Error("partition has stopped", "partition", i, "error", err)
	c.m.updateStatus(c.partition(i), func(s *Status) { s.State, s.Err, s.Via = Stopped, err, "" })
}

// noPartitions says that no partition is left to copy.
func (c *copier) noPartitions() error {
	if c.relays() {
		return fmt.Errorf("the topic can't be mirrored for now: the source cluster does not respond, and the fallback copy in region %s can't be used either; the mirror keeps retrying", c.upstream.region())
	}
	return fmt.Errorf("%w: mirroring has stopped for every partition of the topic; the mirror's log has the reason for each", errTopic)
}

// standBy returns when the copy has not grown for a while, or when ctx ends. It watches all partitions, since the other mirror
// may have stopped some of them.
func (c *copier) standBy(ctx context.Context) {
	var last map[log.Partition]log.Span
	for still := 0; still < standbyHeartbeats && clock.Sleep(ctx, c.m.config.Heartbeat); still++ {
		spans, err := c.m.to.Spans(ctx, Topic(c.m.config.From.Region, c.topic))
		if err != nil || !maps.Equal(spans, last) {
			still = -1
		}
		last = spans
	}
}

// attempt copies from the end of the copy until something fails. If it reads another region's copy, it also ends when the
// origin answers again.
func (c *copier) attempt(ctx context.Context) error {
	if !c.relays() {
		return c.try(ctx)
	}
	ctx, end := c.untilOriginAnswers(ctx)
	defer end()
	err := c.try(ctx)
	if errors.Is(context.Cause(ctx), errSwitchFeed) && !errors.Is(err, log.ErrFenced) {
		return errSwitchFeed
	}
	return err
}

func (c *copier) try(ctx context.Context) error {
	partitions, settings, err := c.upstream.describe(ctx)
	if err != nil {
		return err
	}
	c.partitions = partitions
	if err := c.prepare(ctx, settings); err != nil {
		return err
	}
	// From here on nobody else writes this copy, and everything in it is committed.
	writer, err := c.m.to.own(ctx, c.m.id(c.topic), Topic(c.m.config.From.Region, c.topic), c.batch, c.logger)
	if err != nil {
		return err
	}
	defer writer.Close()
	reader, err := c.upstream.Open(c.logger)
	if err != nil {
		return err
	}
	defer reader.Close()
	if err := c.open(ctx, reader); err != nil {
		return err
	}
	return c.copy(ctx, reader, writer)
}

// prepare creates the copy's topic, or raises it to the origin's number of partitions.
func (c *copier) prepare(ctx context.Context, settings map[string]string) error {
	config := &c.m.config
	if n, err := strconv.ParseInt(settings[messageBytes], 10, 32); err == nil {
		c.batch = max(c.batch, int32(min(n+entryRoom, maxBatch)))
	}
	largest := int(c.batch) + entryRoom
	own := map[string]string{"cleanup.policy": "delete", "message.timestamp.type": "LogAppendTime", messageBytes: strconv.Itoa(largest)}
	for _, key := range []string{"retention.ms", "retention.bytes"} {
		if v, ok := settings[key]; ok {
			own[key] = v
		}
	}
	name := Topic(config.From.Region, c.topic)
	made, err := c.m.to.create(ctx, name, c.partitions, config.Replicas, own)
	if err != nil || made {
		return err
	}
	if _, err := NewCopies(c.m.to, config.From.Region).reaches(ctx, c.topic); errors.Is(err, ErrForeign) {
		return fmt.Errorf("the mirror will not write to topic %s: %w", name, err)
	}
	return c.m.to.grow(ctx, name, c.partitions, largest)
}

// messageBytes is the topic setting that bounds the size of batches.
const messageBytes = "max.message.bytes"

// open finds out where each partition's copy ends, and begins to read there.
func (c *copier) open(ctx context.Context, reader log.Consumer) error {
	c.encoders, c.ends, c.idleHeartbeats, c.paused = make(map[int32]*encoder), make(map[int32]end), 0, pauses{}
	encoders, errs := make([]*encoder, c.partitions), make([]error, c.partitions)
	positions, ends := make([]log.Position, c.partitions), make([]end, c.partitions)
	opening, cancel := context.WithTimeout(ctx, openWithin)
	defer cancel()
	var g errgroup.Group
	g.SetLimit(openers)
	for i := range c.partitions {
		if !c.isStopped(i) {
			g.Go(func() error {
				encoders[i], positions[i], ends[i], errs[i] = c.find(opening, c.partition(i))
				return nil
			})
		}
	}
	_ = g.Wait() // the goroutines return nil
	var assigned []log.Position
	var failed error
	for i := range c.partitions {
		switch err := errs[i]; {
		case errors.Is(err, ErrForeign):
			return err
		case c.isStopped(i), errors.Is(err, ErrNoCopy): // there may be a copy later
		case permanent(err):
			c.stop(i, err)
		case err != nil:
			failed = errors.Join(failed, c.fail(ctx, i, err))
		default:
			c.encoders[i], c.ends[i] = encoders[i], ends[i]
			assigned = append(assigned, positions[i])
		}
	}
	for i, err := range reader.Assign(opening, assigned...) {
		switch p := assigned[i].Index; {
		case errors.Is(err, ErrNoCopy):
			delete(c.encoders, p)
		case permanent(err):
			c.stop(p, err)
		case err != nil:
			failed = errors.Join(failed, c.fail(ctx, p, err))
		default:
			delete(c.failing, p)
		}
	}
	switch {
	case failed != nil:
		return failed
	case len(c.encoders) == 0 && c.paused.err != nil: // all are paused, so this is not one partition's trouble
		clear(c.failing)
		return c.paused.err
	case len(c.encoders) == 0:
		return c.noPartitions()
	}
	state := Copying
	if c.relays() {
		state = Relaying
		c.logger.Warn("the origin does not answer; reading another region's copy", "region", c.upstream.region())
	}
	c.setState(state, nil)
	return nil
}

// isStopped reports whether a partition is stopped, for good or while the current upstream is read.
func (c *copier) isStopped(i int32) bool {
	return c.stopped[stop{c.m.config.From.Region, i}] || c.stopped[stop{c.upstream.region(), i}]
}

// find returns the encoder that continues a partition's copy, the position where reading begins, and the last known committed end
// of the origin.
func (c *copier) find(ctx context.Context, p log.Partition) (*encoder, log.Position, end, error) {
	reach, err := NewCopies(c.m.to, c.m.config.From.Region).Reach(ctx, p)
	if errors.Is(err, ErrNoCopy) && !errors.Is(err, ErrForeign) {
		t, at, err := c.upstream.find(ctx, p, nil)
		return t, at, end{at.Offset, time.Now()}, err
	}
	if err != nil {
		return nil, log.Position{}, end{}, err
	}
	t, at, err := c.upstream.find(ctx, p, &reach)
	return t, at, end{reach.End, time.UnixMilli(reach.Heard)}, err
}
