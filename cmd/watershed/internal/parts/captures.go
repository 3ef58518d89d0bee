package parts

import (
	"context"
	"strconv"

	"github.com/hashicorp/go-hclog"
	"github.com/jackc/pgx/v5"

	"github.com/watershed-db/watershed/internal/captured"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/capture"
	"github.com/watershed-db/watershed/processor/capture/postgres"
	sink "github.com/watershed-db/watershed/processor/emit/postgres"
)

// databases implements capturing.Databases with the targets of the sinks.
type databases struct{ postgres directory }

func (d databases) Targets() []captured.Target {
	return lists.Map(lists.SortedKeys(d.postgres.Now()), func(name string) captured.Target { return captured.Target{Kind: captured.Postgres, Name: name} })
}

func (d databases) Open(t captured.Target) capture.Database {
	return postgres.New(func() (*pgx.ConnConfig, error) { return sink.ConfigOf(d.postgres.Now(), t.Name) })
}

// captureSettings are those of a capture's topics. Their retention is the cluster's default.
var captureSettings = map[string]string{"cleanup.policy": "delete", "max.message.bytes": strconv.Itoa(capture.MaxRow + 2<<20)}

// MakeCaptureTopic implements capture.Topics.
func (k *cluster) MakeCaptureTopic(ctx context.Context, name string) error {
	client, err := k.asKafka()
	if err == nil {
		_, err = client.CreateTopic(ctx, name, 1, 0, captureSettings)
	}
	return err
}

// Transact implements capture.Topics.
func (k *cluster) Transact(ctx context.Context, id string, logger hclog.Logger) (log.Transactor, error) {
	client, err := k.asKafka()
	if err != nil {
		return nil, err
	}
	return client.Transact(ctx, id, logger)
}
