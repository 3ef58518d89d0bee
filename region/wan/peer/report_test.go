package peer

import (
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/shard"
)

// reportCounter is a Pull stream that counts the requests with summaries.
type reportCounter struct {
	grpc.BidiStreamingClient[peerv1.PullRequest, peerv1.PullResponse]
	reports int
}

func (c *reportCounter) Send(m *peerv1.PullRequest) error {
	if len(m.Standings) > 0 {
		c.reports++
	}
	return nil
}

// fixedReplica is a Replica that only has a state.
type fixedReplica struct {
	Replica
	state *shard.State
}

func (r fixedReplica) State() *shard.State { return r.state }

func emptyState(t *testing.T) *shard.State {
	fatal := func(err error) { t.Errorf("fatal: %v", err) }
	store, err := keyspace.Open(keyspace.Options{Dir: t.TempDir(), Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	m, err := shard.Open(shard.Options{Config: shard.Config{Self: "a", Regions: []crdt.RegionID{"a"}, Shards: 1}, Store: store, Fatal: fatal})
	if err != nil {
		t.Fatal(err)
	}
	defer m.Close()
	return m.State()
}

func TestAPullerReportsPromptlyOnlyToAPeerThatWaitsForIt(t *testing.T) {
	const keepalives, every = 2, 100 * time.Millisecond
	const changes = int(keepalives * sayEvery / every)
	here := fixedReplica{state: emptyState(t)}
	for name, c := range map[string]struct {
		peers int
		want  int
	}{
		"two regions":    {1, keepalives},
		"a third region": {2, changes},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				stream := new(reportCounter)
				sh := &Shard{summarizer: &summarizer{replica: here, every: every}, pullers: make([]*puller, c.peers)}
				s := &session{puller: &puller{shard: sh, replica: here}, stream: stream, reported: newPeerSummaries(), saidAt: time.Now()}
				for i := range changes {
					<-time.After(every)
					src := source("a", 0)
					sh.summarizer.list = []*Summary{{Points: PointsOf(crdt.Frontier{src: crdt.FirstPoint(src, int64(i))})}}
					if err := s.sendRequest(&peerv1.PullRequest{}); err != nil {
						t.Fatal(err)
					}
				}
				if stream.reports != c.want {
					t.Errorf("%d reports of %d changes, want %d", stream.reports, changes, c.want)
				}
			})
		})
	}
}
