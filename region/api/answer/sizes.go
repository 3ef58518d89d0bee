package answer

import (
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/protobuf/proto"
)

const (
	// PageBytes is about how much one message of a stream holds, or one page of a list.
	PageBytes = 1 << 20
	// MaxBytes bounds a message that is not cut into pages: a single row, or the answer to a caller who asks for none. The Go
	// client takes that much.
	MaxBytes = 64 << 20
)

// TakesAny lets a call to another node bring whatever this node may pass on.
var TakesAny = grpc.MaxCallRecvMsgSize(MaxBytes)

// Page counts the bytes that go into one message. The zero page is empty.
type Page struct{ Bytes int }

// Add counts a part of the message.
func (p *Page) Add(part proto.Message) { p.Bytes += proto.Size(part) }

// Full reports whether further parts belong into the next message.
func (p *Page) Full() bool { return p.Bytes >= PageBytes }

// WithHalfTimeout returns a context that leaves half of a call's time for its answer, and lasts no longer than most.
func WithHalfTimeout(ctx context.Context, most time.Duration) (context.Context, context.CancelFunc) {
	if deadline, ok := ctx.Deadline(); ok {
		most = min(most, time.Until(deadline)/2)
	}
	return context.WithTimeout(ctx, most)
}
