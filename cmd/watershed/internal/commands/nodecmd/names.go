package nodecmd

import (
	"context"
	"errors"
	"net"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/region/base/config"
)

const (
	// namedWithin is how long a node waits until its own names resolve. Pods get their names only after they have started.
	namedWithin = 30 * time.Second
	// namedEvery is the pause between two lookups.
	namedEvery = 200 * time.Millisecond
)

// awaitNames waits until the names that a node listens on resolve, until ctx ends or within has passed. If they still don't
// resolve, listening reports what is wrong.
func awaitNames(ctx context.Context, listen config.Listen, within time.Duration, logger hclog.Logger,
	lookup func(ctx context.Context, host string) ([]string, error),
) {
	ctx, cancel := context.WithTimeout(ctx, within)
	defer cancel()
	for _, address := range [...]string{listen.Raft, listen.GRPC, listen.HTTP, listen.SQL} {
		host, _, err := net.SplitHostPort(address)
		if err != nil || host == "" || net.ParseIP(host) != nil {
			continue
		}
		for told := false; ; told = true {
			if _, err := lookup(ctx, host); !errors.As(err, new(*net.DNSError)) || ctx.Err() != nil {
				break
			}
			if !told {
				logger.Warn("the node's own name does not resolve yet; waiting for it", "name", host, "at most", within)
			}
			clock.Sleep(ctx, namedEvery)
		}
	}
}
