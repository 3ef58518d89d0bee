package link

import (
	"context"
	"errors"
	"io"
	"testing"

	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/worker"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/raft/router"
	"github.com/watershed-db/watershed/region/shard"
)

// ended finds the error of a stream after an assignment that nobody takes.
func TestAStreamsErrorIsFoundBehindAnUnreadAssignment(t *testing.T) {
	assignments, failed, broken := make(chan *regionv1.Assignment), make(chan error, 1), errors.New("broken")
	go func() { // as receive does
		assignments <- &regionv1.Assignment{}
		failed <- broken
	}()
	if err := ended(assignments, failed); !errors.Is(err, broken) {
		t.Fatalf("got %v", err)
	}
}

// fakeStream is a session whose coordinator sends what is queued, and then ends it.
type fakeStream struct {
	grpc.ClientStream
	queued []*regionv1.Assignment
	sent   []*regionv1.WorkerReport
}

func (s *fakeStream) Send(r *regionv1.WorkerReport) error {
	s.sent = append(s.sent, r)
	return nil
}

func (s *fakeStream) Recv() (a *regionv1.Assignment, err error) {
	if len(s.queued) == 0 {
		return nil, io.EOF
	}
	a, s.queued = s.queued[0], s.queued[1:]
	return a, nil
}

func TestAnAssignmentCountsWhenAllItsPartsHaveCome(t *testing.T) {
	one := []*regionv1.JobAssignment{{}}
	s := &fakeStream{queued: []*regionv1.Assignment{{Jobs: one, More: true}, {Jobs: one, Revision: 1}, {Jobs: one, Revision: 2}, {Jobs: one, More: true}}}
	assignments := make(chan *regionv1.Assignment, len(s.queued))
	receive(t.Context(), s, assignments, make(chan error, 1))
	if len(assignments) != 2 {
		t.Fatalf("%d assignments", len(assignments))
	}
	if first, second := <-assignments, <-assignments; len(first.Jobs) != 2 || first.Revision != 1 || len(second.Jobs) != 1 {
		t.Errorf("%v, then %v", first, second)
	}
}

func TestManySourcesAreReportedInSeveralMessages(t *testing.T) {
	for sources, messages := range map[int]int{0: 1, reportSources: 1, 2*reportSources + 1: 3} {
		s, told := &fakeStream{}, 0
		err := new(Link).sendReports(s, 1, make([]worker.Report, sources))
		for _, m := range s.sent {
			told += len(m.Sources)
		}
		if err != nil || len(s.sent) != messages || told != sources {
			t.Errorf("%d of %d sources in %d messages: %v", told, sources, len(s.sent), err)
		}
	}
}

// raising is a shard that refuses its first proposals.
type raising struct {
	refusals int
	inForce  uint32
	silence  error
}

func (s *raising) Propose(context.Context, keyspace.ShardID, shard.Command) (shard.Result, error) {
	s.refusals--
	if s.refusals >= 0 {
		return shard.Result{}, shard.ErrInvalid
	}
	return shard.Result{Code: shard.Applied}, nil
}

func (s *raising) Points(context.Context, keyspace.ShardID, crdt.GenerationID) (router.Progress, error) {
	return router.Progress{Format: s.inForce}, s.silence
}

// A worker stops a source at shard.ErrInvalid, and tries again after other errors.
func TestAnAdvanceIsInvalidOnlyAtAShardThatHasItsFormat(t *testing.T) {
	cutOver := &shard.Advance{Ranges: []crdt.Range{{To: crdt.Point{Cutover: crdt.Cutover{Format: format.Newest}}}}}
	for name, c := range map[string]struct {
		shard            raising
		applied, invalid bool
	}{
		"not raised yet":   {shard: raising{refusals: 2, inForce: format.Previous}},
		"silent":           {shard: raising{refusals: 2, silence: io.EOF}},
		"raised meanwhile": {shard: raising{refusals: 1, inForce: format.Newest}, applied: true},
		"raised":           {shard: raising{refusals: 2, inForce: format.Newest}, invalid: true},
	} {
		if _, err := propose(t.Context(), &c.shard, 1, cutOver); (err == nil) != c.applied || errors.Is(err, shard.ErrInvalid) != c.invalid {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
