package peer_test

import (
	"slices"
	"strings"
	"sync"
	"testing"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/plan"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/wan/peer"
	"github.com/watershed-db/watershed/region/wan/peer/peertest"
)

// watchedInA starts regions, and returns how often the workers of region a have been told of a generation.
func watchedInA(t *testing.T, names ...string) (*peertest.World, func(crdt.GenerationID) int) {
	var mu sync.Mutex
	told := map[crdt.GenerationID]int{}
	w := peertest.New(t, peertest.Options{Watched: func(in crdt.RegionID, id crdt.GenerationID) {
		mu.Lock()
		defer mu.Unlock()
		if in == "a" {
			told[id]++
		}
	}}, names...)
	return w, func(id crdt.GenerationID) int {
		mu.Lock()
		defer mu.Unlock()
		return told[id]
	}
}

// Region c gets a's records through b.
func TestAllJobsCountAsWatchedWhileARegionDoesNotSayWhatItReads(t *testing.T) {
	t.Parallel()
	w, told := watchedInA(t, "a", "b", "c")
	a, c, j := w.Region("a"), w.Region("c"), peertest.NewJob(t, 1, peertest.File())
	a.Must(j.Add)
	c.Must(j.Add)
	w.Await("a watch of c arrives", func() bool {
		c.Shard.Watch(j.ID)
		return told(j.ID) > 0
	})
	other := hello()
	other.Region, other.Member = "c", 3
	stream := ask(t, a, &peerv1.PullRequest{Hello: other})
	if _, err := stream.Recv(); err != nil {
		t.Fatal(err)
	}
	before := told(crdt.GenerationID{})
	w.Between("a", "c", (*peertest.Proxy).Cut)
	w.Await("all jobs are watched, and stay so", func() bool {
		_ = stream.Send(&peerv1.PullRequest{}) // or the stream would time out, which has the same effect
		return told(crdt.GenerationID{}) >= before+2
	})
}

func addBothScopes(t *testing.T, r *peertest.Region) (global, regional *peertest.Job) {
	global, regional = peertest.NewJob(t, 1, peertest.File()), peertest.NewJob(t, 2, peertest.File("scope: region"))
	regional.Add.Pinned = []job.Pinned{{Name: plan.FilePin, Version: 1}, {Name: "scope", Version: 1}}
	r.Must(global.Add, regional.Add)
	return global, regional
}

// watchRecorder is a peer that passes on the watches that it gets.
type watchRecorder struct {
	peerv1.UnimplementedPeerServiceServer
	watched chan []byte
}

func (r *watchRecorder) Pull(stream grpc.BidiStreamingServer[peerv1.PullRequest, peerv1.PullResponse]) error {
	for {
		m, err := stream.Recv()
		if err != nil {
			return err
		}
		if len(m.Watched) > 0 {
			select {
			case r.watched <- slices.Concat(m.Watched...):
			default:
			}
		}
	}
}

func TestNoRegionIsToldOfTheReadsOfARegionalJob(t *testing.T) {
	t.Parallel()
	w := peertest.New(t, peertest.Options{}, "a", "b")
	w.Between("a", "b", (*peertest.Proxy).Cut)
	global, regional := addBothScopes(t, w.Region("b"))
	a := &watchRecorder{watched: make(chan []byte, 1)}
	b := pullFrom(t, w.Region("b"), a)
	w.Await("a watch arrives", func() bool {
		b.Watch(regional.ID)
		b.Watch(global.ID)
		return len(a.watched) > 0
	})
	if got := <-a.watched; !slices.Equal(got, global.ID[:]) {
		t.Errorf("it names %x, want %x", got, global.ID)
	}
}

func TestWatchesOfUnknownAndRegionalJobsAreIgnoredAndMalformedOnesRefused(t *testing.T) {
	t.Parallel()
	w, told := watchedInA(t, "a", "b")
	a := w.Region("a")
	global, regional := addBothScopes(t, a)
	unknown := crdt.GenerationID{9}
	stream := ask(t, a, &peerv1.PullRequest{Hello: hello(), Watched: [][]byte{unknown[:], regional.ID[:], global.ID[:], {1}}})
	var err error
	for err == nil {
		_, err = stream.Recv()
	}
	if !strings.Contains(err.Error(), peer.ErrProtocol.Error()) {
		t.Errorf("the stream ends with %v", err)
	}
	if told(unknown) != 0 || told(regional.ID) != 0 || told(global.ID) != 1 {
		t.Errorf("the workers hear %d times of an unknown job, %d of a regional one, and %d of a global one", told(unknown), told(regional.ID), told(global.ID))
	}
}
