package kafka

import (
	"context"
	"errors"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/watershed-db/watershed/internal/clock"
)

// transactionCoordinator is the key type of FindCoordinator for a transactional id.
const transactionCoordinator = 1

// sendEnd sends an EndTxn request until the coordinator has responded to it.
//
// In version 1 of the protocol, successive transactions have one epoch, so a copy that arrives late would end the next one (KIP-890). The
// library repeats a request whose connection breaks. So the request goes straight to its broker, and again only if it surely had no effect.
// After any other failure the caller takes a new epoch, which fences the request.
func (t *Transactor) sendEnd(ctx context.Context, req *kmsg.EndTxnRequest) (*kmsg.EndTxnResponse, error) {
	if t.shared.implicit {
		return req.RequestWith(ctx, t.cl)
	}
	for pause := (clock.Backoff{First: concurrentPause / 2, Last: maxBackoff}); ; {
		resp, err := t.askCoordinator(ctx, req)
		if !missedCoordinator(err) || !pause.Sleep(ctx) {
			return resp, err
		}
		t.coordinator = nil
	}
}

func (t *Transactor) askCoordinator(ctx context.Context, req *kmsg.EndTxnRequest) (*kmsg.EndTxnResponse, error) {
	if t.coordinator == nil {
		found, err := t.findCoordinator(ctx)
		if err != nil {
			return nil, err
		}
		t.coordinator = found
	}
	resp, err := req.RequestWith(ctx, t.coordinator)
	if err != nil {
		return nil, err
	}
	return resp, kerr.ErrorForCode(resp.ErrorCode)
}

func (t *Transactor) findCoordinator(ctx context.Context) (*kgo.Broker, error) {
	req := kmsg.NewPtrFindCoordinatorRequest()
	req.CoordinatorKey, req.CoordinatorType = t.id, transactionCoordinator
	resp, err := req.RequestWith(ctx, t.cl)
	if err != nil {
		return nil, err
	}
	if err := kerr.ErrorForCode(resp.ErrorCode); err != nil {
		return nil, err
	}
	return t.cl.Broker(int(resp.NodeID)), nil
}

// missedCoordinator reports whether a request was not sent, or was answered by a broker that is not ready to coordinate.
func missedCoordinator(err error) bool {
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "dial"
	}
	return errors.Is(err, kerr.NotCoordinator) || errors.Is(err, kerr.CoordinatorNotAvailable) || errors.Is(err, kerr.CoordinatorLoadInProgress)
}
