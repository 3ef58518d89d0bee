package demo

import (
	"context"
	"fmt"
	"time"

	"github.com/watershed-db/watershed/failover/workload"
	"github.com/watershed-db/watershed/processor/output"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

const callWithin = 3 * time.Second

func (s *source) id() workload.SourceID {
	return workload.SourceID{Region: s.region, Topic: s.topic, Partition: s.partition}
}

// rows reads every row of a region, in the format of `watershed query`.
func rows(ctx context.Context, c *client.Client) (rowSet, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*callWithin)
	defer cancel()
	out := rowSet{}
	_, err := workload.Scan(ctx, c, &watershedv1.Selection{Job: jobName}, func(columns *watershedv1.Columns, row *watershedv1.Row) error {
		line, err := output.NewRows(columns).AppendJSON(nil, row, false)
		if err != nil {
			return err
		}
		return out.add(line)
	})
	if err != nil {
		return nil, fmt.Errorf("read rows: %w", err)
	}
	return out, nil
}
