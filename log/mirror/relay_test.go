package mirror

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/log"
)

// relayed tells a mirror about other regions, and hides the origin's client at first.
func relayed(others ...*region) func(*Config) {
	return func(c *Config) {
		for _, o := range others {
			c.Others = append(c.Others, o.cluster())
		}
	}
}

// held waits until a copy has all of want, and reports where it differs.
func (r *region) held(t *testing.T, origin *region, p log.Partition, want []log.Record) {
	t.Helper()
	c := NewCopies(r.Client, origin.Region)
	end := want[len(want)-1].Offset + 1
	await(t, fmt.Sprintf("%s to hold %s up to %d", r.Region, p, end), func() bool {
		reach, err := c.Reach(t.Context(), p)
		return err == nil && reach.Offset >= end
	})
	got, err := read(t, c, log.Position{Partition: p}, len(want))
	if err != nil || len(got) != len(want) {
		t.Fatalf("%s holds %d records of %s, want %d: %v", r.Region, len(got), p, len(want), err)
	}
	for i := range got {
		if hashOf(got[i]) != hashOf(want[i]) {
			t.Fatalf("%s of %s: got %+v, want %+v", r.Region, p, got[i], want[i])
		}
	}
	if n := r.committed(t, c.of(p)); n != len(want) {
		t.Errorf("%s holds %d records of %s, %d are there once", r.Region, n, p, len(want))
	}
}

// stateOf returns the state of a mirror's first partition, or none if it has none yet.
func stateOf(m *Mirror) State {
	for _, s := range m.Status() {
		return s.State
	}
	return ""
}

// TestACopyGoesOnFromAnother: the origin dies while one region's copy is ahead of another's, and a third region's copy has not
// begun. All get the same content, whichever mirrors are killed meanwhile, and continue with the origin when it is back. None
// of the records returns to the origin as a new one.
func TestACopyGoesOnFromAnother(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	a, b, c, d := newRegion(t, "us-east"), newRegion(t, "eu-west"), newRegion(t, "ap-south"), newRegion(t, "af-north")
	const partitions = 2
	a.topic(t, "rides", partitions)
	a.produce(t, "rides", partitions, 50, kgo.TryCommit)
	_, stopB := a.mirrorTo(t, b, relayed(c, d), "rides")
	_, stopC := a.mirrorTo(t, c, relayed(b, d), "rides")
	want := make([][]log.Record, partitions)
	all := func(regions ...*region) {
		t.Helper()
		for i := range want {
			for _, r := range regions {
				r.held(t, a, log.Partition{Topic: "rides", Index: int32(i)}, want[i])
			}
		}
	}
	write := func() {
		for range 4 {
			a.produce(t, "rides", partitions, 1+rand.IntN(200), rand.IntN(3) > 0)
		}
		a.produce(t, "rides", partitions, partitions, kgo.TryCommit)
		for i := range want {
			want[i], _ = a.records(t, log.Partition{Topic: "rides", Index: int32(i)})
		}
	}
	write()
	all(b, c)
	stopC()
	write()
	all(b)
	a.broker.Close()
	for range 3 { // killed at any moment; none of them ever reaches the origin
		_, stop := a.mirrorTo(t, c, func(config *Config) {
			relayed(b, d)(config)
			config.From = NewCluster(a.Region)
		}, "rides")
		clock.Sleep(t.Context(), minTimeout*lostAfter+rand.N(minTimeout))
		stop()
	}
	a.mirrorTo(t, c, relayed(b, d), "rides")
	m, _ := a.mirrorTo(t, d, relayed(b, c), "rides")
	all(b, c, d)
	if s := m.Status()[0]; s.State != Relaying || s.Via != b.Region && s.Via != c.Region {
		t.Errorf("it is %s, from %q", s.State, s.Via)
	}
	stopB()
	a.start(t)
	a.mirrorTo(t, b, relayed(c, d), "rides")
	for _, r := range []*region{b, c, d} {
		r.mirrorTo(t, a, relayed(b, c, d), "rides", "us-east.rides")
	}
	write()
	all(b, c, d)
	await(t, "the mirror to read the origin again", func() bool { return stateOf(m) == Copying })
	topics, err := a.adm.ListTopics(t.Context())
	if names := topics.Names(); err != nil || !slices.Equal(names, []string{"rides"}) {
		t.Errorf("the origin has the topics %v, %v", names, err)
	}
}

// A copy does not continue from another one that has a different record at its end. It says so until
// the origin is back and decides.
func TestACopyDoesNotContinueFromOneOfAnotherHistory(t *testing.T) {
	long.Test(t, "it waits for timeouts")
	t.Parallel()
	a, b, c := newRegion(t, "us-east"), newRegion(t, "eu-west"), newRegion(t, "ap-south")
	p := log.Partition{Topic: "rides"}
	a.topic(t, p.Topic, 1)
	a.produce(t, p.Topic, 1, 10, kgo.TryCommit)
	_, stop := a.mirrorTo(t, c, nil, p.Topic)
	want, end := a.records(t, p)
	c.held(t, a, p, want)
	stop() // else either of the two may write in the end
	id, err := NewCopies(c.Client, a.Region).Reach(t.Context(), p)
	if err != nil {
		t.Fatal(err)
	}
	b.topic(t, Topic(a.Region, p.Topic), 1)
	other := want[len(want)-1].Clone()
	other.Value = []byte("another")
	o := Origin{Region: a.Region, Partition: p, TopicID: id.TopicID}
	writeTo(t, b.Client, log.Partition{Topic: Topic(a.Region, p.Topic)}, copied(o, 0, other),
		marked(o, Progress{From: end, Next: end + 50, End: end + 50, Offset: other.Offset + 1, Last: hashOf(other)}))
	m, _ := a.mirrorTo(t, c, relayed(b), p.Topic)
	a.broker.Close()
	await(t, "the copy to stop", func() bool { return stateOf(m) == Stopped })
	if err := m.Status()[0].Err; !errors.Is(err, log.ErrRewritten) {
		t.Error(err)
	}
	a.start(t)
	a.produce(t, p.Topic, 1, 10, kgo.TryCommit)
	want, _ = a.records(t, p)
	c.held(t, a, p, want)
	await(t, "the copy to go on", func() bool { return stateOf(m) == Copying })
}
