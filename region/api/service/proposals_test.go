package service

import (
	"testing"

	"google.golang.org/protobuf/proto"

	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/api/answer"
)

func TestLargeAnswersToProposalsComeInSeveralMessages(t *testing.T) {
	p := &proposals{answers: make(chan *regionv1.ProposalAnswer, unsentAnswers)}
	refused := &regionv1.Result{Points: [][]byte{make([]byte, 100<<10)}}
	for id := range uint64(unsentAnswers) {
		p.answers <- &regionv1.ProposalAnswer{Id: id, Result: refused}
	}
	for id := uint64(0); id < unsentAnswers; {
		m := p.next()
		if n := proto.Size(m); n == 0 || n > 2*answer.PageBytes || m.GetAnswers()[0].GetId() != id {
			t.Fatalf("after %d answers comes a message of %d bytes", id, n)
		}
		id += uint64(len(m.GetAnswers()))
	}
}
