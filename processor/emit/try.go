package emit

import (
	"context"
)

// Trier is an Opener that can ask a target whether an outlet would work.
type Trier interface {
	// Try returns why this node could not write to the spec's only sink. It logs in and tests its rights, beside whoever writes
	// there now: it fences nobody, and leaves nothing behind. The spec has no epoch, and names the last shard.
	Try(ctx context.Context, spec Spec) error
}

// Pinger is an Opener that can ask a target before any job names it.
type Pinger interface {
	// Ping returns why this node can't reach the target of a name, or log in there. It leaves nothing behind.
	Ping(ctx context.Context, target string) error
}
