package tables

import (
	"context"
	"fmt"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/failover/drill"
	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Write is a call of a Caller that writes, and what came of it.
type Write struct {
	Key        string
	Place      string // of its caller
	Ack        drill.Ack
	Begin, End time.Duration

	Tries   int           // that were sent
	LastTry time.Duration // when the last one began
	Region  string        // that acknowledged it
	Epoch   uint64        // of its version, in an owned table

	// What it carried in its last try, in a table that is not owned.
	ID       ID
	Stamp    uint64
	Observed []ID
}

// ID identifies an operation among those on one shard.
type ID struct{ Session, Sequence uint64 }

func (w Write) String() string {
	told := [...]string{drill.Acknowledged: "acknowledged by " + w.Region, drill.Unknown: "outcome unknown", drill.Refused: "refused",
		drill.Differs: "told by " + w.Region + " that the key has a value"}[w.Ack]
	if w.Epoch > 0 {
		told += " in epoch " + EpochName(w.Epoch)
	}
	return fmt.Sprintf("key %s, sent to %s from %.3f s to %.3f s, tries: %d, %s", w.Key, w.Place, w.Begin.Seconds(), w.End.Seconds(),
		w.Tries, told)
}

// EpochName returns an epoch as `watershed owner show` prints it.
func EpochName(epoch uint64) string { return fmt.Sprintf("%d@%d", epoch>>16, uint16(epoch)) }

// writeKey is the key of the *Write in the context of its tries.
type writeKey struct{}

// Write makes one write by call, and records it in the journal as work of a kind.
func (c Caller) Write(ctx context.Context, j *journal.Journal, kind, key string, call func(context.Context) error) Write {
	w := Write{Key: key, Place: c.Place, Begin: j.Now()}
	err := call(context.WithValue(ctx, writeKey{}, &w))
	w.Ack, w.End = workload.AckOf(err), j.Now()
	j.Record(kind+" in "+c.Place, w.Begin, Outcome(err))
	return w
}

// maxAhead is how far a write's timestamp may be ahead of the right time. A region whose clock is further ahead takes such a write,
// and the other regions then wait for that time before they take any more of its writes (docs/reference/limits.md).
const maxAhead = 10 * time.Second

// watchWrites notes each try in its Write. If loses says so, it drops the answer to a first try that has succeeded.
func watchWrites(j *journal.Journal, loses func() bool) grpc.UnaryClientInterceptor {
	return func(ctx context.Context, method string, request, reply any, cc *grpc.ClientConn, invoke grpc.UnaryInvoker, options ...grpc.CallOption) error {
		in, writes := request.(*watershedv1.WriteRequest)
		w, watched := ctx.Value(writeKey{}).(*Write)
		if !writes || !watched {
			return invoke(ctx, method, request, reply, cc, options...)
		}
		if time.Until(time.UnixMilli(int64(in.GetTime()>>16))) > maxAhead {
			return status.Error(codes.FailedPrecondition, "the session's clock is ahead")
		}
		w.note(in, j.Now())
		if err := invoke(ctx, method, request, reply, cc, options...); err != nil {
			return err
		}
		if w.Tries == 1 && loses() {
			return status.Error(codes.Unavailable, "the answer was dropped")
		}
		out := reply.(*watershedv1.WriteResponse)
		w.Region, w.Epoch = out.GetRegion(), out.GetVersion().GetEpoch()
		return nil
	}
}

func (w *Write) note(try *watershedv1.WriteRequest, now time.Duration) {
	w.Tries++
	w.LastTry, w.ID, w.Stamp, w.Observed = now, ID{try.GetSession().GetNonce(), try.GetSequence()}, try.GetTime(), nil
	for _, o := range try.GetObserved() {
		w.Observed = append(w.Observed, ID{o.GetSession().GetNonce(), o.GetSequence()})
	}
}
