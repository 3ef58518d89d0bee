package mirror

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/log"
)

// damagedFeed is an origin whose partition 0 can't be read, until it is mended.
type damagedFeed struct {
	originUpstream
	mended bool
}

var errDamaged = errors.New("a batch is damaged")

func (f *damagedFeed) find(ctx context.Context, p log.Partition, own *Reach) (*encoder, log.Position, error) {
	if p.Index == 0 && own != nil && !f.mended {
		return nil, log.Position{}, errDamaged // the last record that was copied can't be looked at either
	}
	return f.originUpstream.find(ctx, p, own)
}

func (f *damagedFeed) Open(logger hclog.Logger) (log.Consumer, error) {
	r, err := f.originUpstream.Open(logger)
	return &damagedReader{Consumer: r, read: f.mended}, err
}

type damagedReader struct {
	log.Consumer
	read bool // it was said
}

func (r *damagedReader) Poll(ctx context.Context, limit int) ([]log.Batch, error) {
	if r.read {
		return r.Consumer.Poll(ctx, limit)
	}
	p := log.Partition{Topic: "rides"}
	r.Remove(p)
	r.read = true
	return []log.Batch{{Partition: p, Err: errDamaged}}, nil
}

// A partition that can't be read does not hold up the others of its topic, and is retried later.
func TestAnUnreadablePartitionIsRetriedAndHoldsUpNoOther(t *testing.T) {
	t.Parallel()
	a, b := newRegion(t, "us-east"), newRegion(t, "eu-west")
	a.topic(t, "rides", 2)
	a.produce(t, "rides", 2, 20, kgo.TryCommit)
	m := New(Config{Name: "test", From: a.cluster(), To: b.Region, Interval: 5 * time.Millisecond, Heartbeat: 20 * time.Millisecond,
		Logger: hclog.NewNullLogger()})
	m.to = InKafka(b.Client)
	c := newCopier(m, "rides")
	f := &damagedFeed{originUpstream: originUpstream{config: &m.config, client: a.Client, topic: "rides"}}
	c.upstream = f
	try := func() (end func()) {
		ctx, cancel := context.WithCancel(t.Context())
		ended := make(chan error, 1)
		go func() { ended <- c.try(ctx) }()
		return func() { cancel(); <-ended }
	}
	end := try()
	a.wantCopy(t, b, log.Partition{Topic: "rides", Index: 1})
	if s := m.Status(); s[0].State != Retrying || !errors.Is(s[0].Err, errDamaged) || s[1].State != Copying {
		t.Errorf("status %+v", s)
	}
	end()
	c.pauseFor = time.Millisecond
	if err := c.try(t.Context()); !errors.Is(err, errPauseOver) {
		t.Fatalf("a partition that has rested: %v", err)
	}
	c = newCopier(m, "rides") // the mirror was started again
	c.upstream = f
	if err := c.try(t.Context()); !errors.Is(err, errDamaged) {
		t.Fatalf("a partition that fails for the first time: %v", err)
	}
	a.produce(t, "rides", 2, 20, kgo.TryCommit)
	end = try()
	a.wantCopy(t, b, log.Partition{Topic: "rides", Index: 1})
	end()
	f.mended = true
	end = try()
	a.wantCopy(t, b, log.Partition{Topic: "rides"})
	end()
}
