package remote

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	processorv1 "github.com/watershed-db/watershed/proto/watershed/processor/v1"
)

// underWay is the number of batches in flight to a process: the one it works on, and the next.
const underWay = 2

// call is a batch on its way.
type call struct {
	request  *processorv1.MapRequest
	deadline time.Duration // 0: none
	answer   chan answer   // has room for it
}

type answer struct {
	response *processorv1.MapResponse
	took     time.Duration // from when the process could begin
	err      error
}

// noAnswerError says why a batch has no answer. It implies nothing about the records.
type noAnswerError struct{ cause error }

func (e *noAnswerError) Error() string { return "no answer: " + e.cause.Error() }

func (e *noAnswerError) Unwrap() error { return e.cause }

// failCalls tells calls why they have no answer.
func failCalls(calls []*call, err error) {
	for _, c := range calls {
		c.answer <- answer{err: err}
	}
}

// resumable reports whether the process is healthy although it ended a stream: it refused the request, or its answer was
// too large.
func resumable(err error) bool {
	switch status.Code(err) {
	case codes.FailedPrecondition, codes.InvalidArgument, codes.ResourceExhausted:
		return true
	}
	return false
}

// stream sends batches to a process until that fails. It returns the unanswered batches, starting with the one that failed.
func (p *Processor) stream(ctx context.Context, client processorv1.ProcessorServiceClient) (failed []*call, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	stream, err := client.Map(ctx, grpc.ForceCodecV2(newCodec()))
	if err != nil {
		return nil, fmt.Errorf("open a stream: %w", err)
	}
	credits, sent := make(chan struct{}, underWay), make(chan *call, underWay)
	go func() {
		defer close(sent)
		for {
			select {
			case credits <- struct{}{}:
			case <-ctx.Done():
				return
			}
			select {
			case c := <-p.calls:
				sent <- c
				if stream.Send(c.request) != nil {
					return // Recv says why
				}
			case <-ctx.Done():
				return
			}
		}
	}()
	for c := range sent {
		response, took, err := receive(stream, c.deadline, cancel)
		if err != nil {
			cancel()
			failed = append(failed, c)
			for c := range sent {
				failed = append(failed, c)
			}
			return failed, err
		}
		<-credits
		c.answer <- answer{response: response, took: took}
	}
	return nil, ctx.Err()
}

// errLate is returned for a process that did not answer by its deadline.
var errLate = errors.New("the deadline has passed")

// receive waits for the next answer, and ends the stream at the deadline, if there is one.
func receive(stream grpc.BidiStreamingClient[processorv1.MapRequest, processorv1.MapResponse], deadline time.Duration, end func()) (*processorv1.MapResponse, time.Duration, error) {
	began := time.Now()
	var late atomic.Bool
	if deadline > 0 {
		defer time.AfterFunc(deadline, func() {
			late.Store(true)
			end()
		}).Stop()
	}
	response, err := stream.Recv()
	if err != nil && late.Load() {
		err = fmt.Errorf("%w: %s", errLate, deadline)
	}
	return response, time.Since(began), err
}
