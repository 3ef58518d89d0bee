package deadletter

import (
	"context"
	"fmt"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/log"
)

// appender is a cluster without transactions.
type appender interface {
	Append(ctx context.Context, topic string) (log.Transactor, error)
}

// Transact is the cluster's Transact. In a cluster without transactions it returns a writer of the Topic alone, which keeps no cursor:
// its successor may repeat records.
func Transact(ctx context.Context, cluster log.Cluster, id string, logger hclog.Logger) (log.Transactor, error) {
	if c, ok := live(cluster).(appender); ok {
		return c.Append(ctx, Topic)
	}
	return cluster.Transact(ctx, id, logger)
}

// Check creates the Topic unless it exists, and fails if the cluster says that this client may not write to it.
func Check(ctx context.Context, cluster log.Metadata) error {
	if err := Create(ctx, cluster); err != nil {
		return err
	}
	found, err := cluster.Describe(ctx, Topic)
	if err == nil && found[Topic].ReadOnly {
		return fmt.Errorf("%w: the nodes lack the right Write", log.ErrDenied)
	}
	return err
}

// Unwritable returns the error of a write to the Topic, with what to do about it.
func Unwritable(err error) error {
	return fmt.Errorf("skipped records can't be written to topic %s (%w): let the nodes create it and write to it, or name other topics in side_outputs", Topic, err)
}
