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
