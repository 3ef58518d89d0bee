package service

import (
	"context"
	"errors"
	"io"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/stack"
	"github.com/watershed-db/watershed/internal/timing"
	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/api/answer"
)

const (
	// unsentAnswers is how many answers may wait for their stream. Further proposals keep their places among the node's calls.
	unsentAnswers = 256
	// proposalWithin bounds a proposal in a stream, which has no deadline of its own. Its sender has tried again by then.
	proposalWithin = timing.LeaderAttempt
)

// proposals is one stream of ProposeMany.
type proposals struct {
	service shardService
	stream  regionv1.ShardService_ProposeManyServer
	answers chan *regionv1.ProposalAnswer
	due     chan struct{} // signalled when the answers are to be sent
}

// ProposeMany implements the service. Each proposal is bounded and counted like a call of Propose.
func (s shardService) ProposeMany(stream regionv1.ShardService_ProposeManyServer) error {
	p := &proposals{service: s, stream: stream, answers: make(chan *regionv1.ProposalAnswer, unsentAnswers), due: make(chan struct{}, 1)}
	ended := make(chan error, 1)
	go func() { ended <- p.read() }()
	for {
		select {
		case <-p.due:
		case err := <-ended:
			return err
		case <-s.stopped:
			return status.Error(codes.Unavailable, "the node is shutting down")
		}
		for len(p.answers) > 0 {
			if err := stream.Send(p.next()); err != nil {
				return err
			}
		}
	}
}

// next takes the waiting answers that one message holds. That of a refused Advance has the points of all its sources.
func (p *proposals) next() *regionv1.ProposeManyResponse {
	m := new(regionv1.ProposeManyResponse)
	for size := (answer.Page{}); len(p.answers) > 0 && !size.Full(); {
		a := <-p.answers
		m.Answers = append(m.Answers, a)
		size.Add(a)
	}
	return m
}

// read starts the proposals that come. Those of one message enter the logs together, and are answered together unless some take long.
func (p *proposals) read() error {
	bound := p.service.bounds.inner
	for {
		m, err := p.stream.Recv()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		n := len(m.GetProposals())
		proposed, answered := clock.NewBurst(n), clock.NewBurst(n)
		proposed.Urgent = m.GetUrgent()
		ctx := clock.WithBurst(p.stream.Context(), proposed)
		for _, one := range m.GetProposals() {
			if err := bound.Take(1); err != nil {
				p.answer(one, nil, p.service.o.Router.Status(err), answered)
				continue
			}
			go func() {
				stack.Grow()
				defer bound.Give(1)
				out, err := p.propose(ctx, m.GetDeployment(), one)
				p.answer(one, out.GetResult(), err, answered)
			}()
		}
	}
}

func (p *proposals) propose(ctx context.Context, deployment string, one *regionv1.Proposal) (_ *regionv1.ProposeResponse, err error) {
	defer p.service.finish(regionv1.ShardService_Propose_FullMethodName, time.Now(), &err)
	ctx, cancel := context.WithTimeout(ctx, proposalWithin)
	defer cancel()
	return p.service.Propose(ctx, &regionv1.ProposeRequest{Deployment: deployment, Shard: one.GetShard(), Command: one.GetCommand()})
}

// answer queues the result of a proposal, or its error, which is a status.
func (p *proposals) answer(to *regionv1.Proposal, result *regionv1.Result, err error, burst *clock.Burst) {
	a := &regionv1.ProposalAnswer{Id: to.GetId(), Result: result}
	if err != nil {
		a.Status, _ = proto.Marshal(status.Convert(err).Proto()) // the sender takes an answer without either for an unknown outcome
	}
	select {
	case p.answers <- a:
		burst.Arrive(func() { clock.Wake(p.due) })
	case <-p.stream.Context().Done():
	}
}
