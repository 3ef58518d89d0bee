package peer_test

import (
	"context"
	"net"
	"slices"
	"sync"
	"testing"
	"time"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/keyspace"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/raft/group"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

const twins = 4

// twin is a replica under another shard's number. It is stuck, as in the middle of a command, while its lock is held.
type twin struct {
	peer.Replica
	config shard.Config
	stuck  sync.RWMutex
}

func newTwin(r peer.Replica, number int) *twin {
	x := &twin{Replica: r, config: *r.Config()}
	x.config.Shard = keyspace.ShardID(number)
	return x
}

func (x *twin) Config() *shard.Config { return &x.config }

func (x *twin) Changed() <-chan struct{} {
	x.stuck.RLock()
	defer x.stuck.RUnlock()
	return x.Replica.Changed()
}

func (x *twin) Busy() bool {
	if !x.stuck.TryRLock() {
		return true
	}
	x.stuck.RUnlock()
	return false
}

// nodePair is a node of region b that pulls several shards from a node of region a.
type nodePair struct {
	*peertest.World
	served  []*twin
	pullers []*peer.Shard

	mu       sync.Mutex
	sent     []int // for each response, how many streams it lists as a heartbeat
	requests []int // for each request, how many streams it names as idle
}

type notedStream struct {
	grpc.ServerStream
	pair *nodePair
}

func (s notedStream) SendMsg(m any) error {
	s.pair.mu.Lock()
	s.pair.sent = append(s.pair.sent, len(m.(*peerv1.PullResponse).GetHeartbeat().GetStreams()))
	s.pair.mu.Unlock()
	return s.ServerStream.SendMsg(m)
}

func (s notedStream) RecvMsg(m any) error {
	err := s.ServerStream.RecvMsg(m)
	s.pair.mu.Lock()
	defer s.pair.mu.Unlock()
	s.pair.requests = append(s.pair.requests, len(m.(*peerv1.PullRequest).GetIdleStreams()))
	return err
}

func newNodePair(t *testing.T) *nodePair {
	w := peertest.New(t, peertest.Options{}, "a", "b")
	j := peertest.NewJob(t, 1, peertest.File())
	w.Region("a").Must(j.Add)
	w.Region("b").Must(j.Add)
	return connectNodes(t, w)
}

func connectNodes(t *testing.T, w *peertest.World) *nodePair {
	p := &nodePair{World: w}
	a, b := p.Region("a"), p.Region("b")
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	idA, idB, links := a.ID, b.ID, peer.NewLinks()
	idA.Shards, idB.Shards, idB.Members = twins, twins, slices.Clone(idB.Members)
	idB.Members[0].Addresses = []string{l.Addr().String()}
	var shards []*peer.Shard
	for n := range twins {
		p.served = append(p.served, newTwin(a.Replica, n))
		shards = append(shards, peer.New(peer.Options{Identity: idA, Replica: p.served[n]}))
		p.pullers = append(p.pullers, peer.New(peer.Options{Identity: idB, Replica: newTwin(b.Replica, n), Links: links,
			Timing: peer.Timing{Silence: time.Hour}}))
	}
	server := peer.NewServer(idA, func(n uint32) (*peer.Shard, group.Member) { return shards[n], group.Member{} }, func(string) string { return "" }, nil, nil)
	g := grpc.NewServer(grpc.WaitForHandlers(true), grpc.StreamInterceptor(func(srv any, s grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
		return next(srv, notedStream{s, p})
	}))
	peerv1.RegisterPeerServiceServer(g, server)
	t.Cleanup(clock.Beside(context.Background(), func(context.Context) { _ = g.Serve(l) }))
	t.Cleanup(func() {
		g.Stop()
		if err := links.Close(); err != nil {
			t.Error(err)
		}
	})
	for _, s := range p.pullers {
		t.Cleanup(clock.Beside(context.Background(), s.Run))
	}
	return p
}

// take returns what was sent since the last call.
func (p *nodePair) take() []int {
	p.mu.Lock()
	defer p.mu.Unlock()
	sent := p.sent
	p.sent = nil
	return sent
}

// awaitOnlyHeartbeats waits until five responses in a row are heartbeats for all shards.
func (p *nodePair) awaitOnlyHeartbeats() {
	inRow := 0
	p.Await("only shared heartbeats", func() bool {
		for _, streams := range p.take() {
			if inRow++; streams != twins {
				inRow = 0
			}
		}
		return inRow >= 5
	})
}

func (p *nodePair) awaitHeard(since time.Time, shards ...int) {
	p.Await("shards to be heard", func() bool {
		return !slices.ContainsFunc(shards, func(n int) bool { return !p.pullers[n].Contacts()[0].Heard.After(since) })
	})
}

func TestIdleShardsShareOneHeartbeat(t *testing.T) {
	p := newNodePair(t)
	p.awaitOnlyHeartbeats()
	now := time.Now()
	p.awaitHeard(now, 0, 1, 2, 3)
	p.Await("heartbeats to keep a shard level", func() bool { return p.pullers[0].Peers()[0].Level.After(now) })
}

func TestIdleShardsShareOneKeepalive(t *testing.T) {
	p := newNodePair(t)
	p.Await("two requests in a row that name all streams", func() bool {
		p.mu.Lock()
		defer p.mu.Unlock()
		return slices.Equal(p.requests[max(len(p.requests)-2, 0):], []int{twins, twins})
	})
}

func TestAStuckShardFallsSilentBehindAHealthyNodesHeartbeat(t *testing.T) {
	p := newNodePair(t)
	p.awaitOnlyHeartbeats()
	var stirred <-chan struct{}
	p.Await("calm", func() (calm bool) {
		stirred, calm = p.pullers[2].Calm()
		return calm
	})

	p.served[2].stuck.Lock()
	release := sync.OnceFunc(p.served[2].stuck.Unlock)
	defer release()
	p.take()
	p.Await("those who rest to be woken", func() bool { return clock.Closed(stirred) })
	p.Await("the stuck shard to be silent", func() bool { return !p.pullers[2].Contacts()[0].Current(time.Now()) })
	p.awaitHeard(time.Now(), 0, 1, 3)
	if sent := p.take(); len(slices.DeleteFunc(slices.Clone(sent), func(n int) bool { return n < twins })) > twins {
		t.Errorf("more heartbeats list the stuck shard than can have been under way: %v", sent)
	}

	release()
	p.awaitHeard(time.Now(), 2)
}

// A summary of index 0 looks like none, and a shard without jobs has nothing else to send.
func TestAShardWithoutJobsIsConnectedAfterItsFirstCommand(t *testing.T) {
	p := connectNodes(t, peertest.New(t, peertest.Options{}, "a", "b"))
	p.awaitOnlyHeartbeats()
	p.Region("a").Must(&shard.Check{})
	p.Await("the shards to be connected", func() bool {
		return !slices.ContainsFunc(p.pullers, func(s *peer.Shard) bool { return !s.Contacts()[0].Connected })
	})
}
