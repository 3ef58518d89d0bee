// Package database is the workload of one job with an upsert topic in each region and a PostgreSQL table that all regions share.
// The table must continue within ten seconds of a region's loss, and both sinks must converge to the query's result.
package database

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/internal/journal"
	"github.com/watershed-db/watershed/jepsen/internal/schedule"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/proto/client"
)

// Kind is the workload.
var Kind = stage.Kind{Name: "database", About: "an upsert topic beside a shared table; needs --servers postgres", RealOnly: true,
	NeedsKafka: true, OnRequest: true, New: newWorkload}

// script has two stages, since the regions don't agree on the revisions of a later stage. So its table needs a single writer.
const script = `CREATE SOURCE sales (shop BIGINT, customer BIGINT, amount BIGINT, sent BIGINT) WITH (format = 'json');
CREATE MATERIALIZED VIEW takings WITH (emit.unreachable.partial = '3s') AS
SELECT shop, count(*) AS customers, sum(amount) AS amount, max(sent) AS latest
FROM (SELECT shop, customer, sum(amount) AS amount, max(sent) AS sent FROM sales GROUP BY shop, customer) AS accounts
GROUP BY shop;
CREATE SINK FROM takings WITH (kafka.topic = 'takings', kafka.form = 'upsert');
CREATE SINK FROM takings WITH (postgres.dsn = 'env:` + stage.PostgresEnv + `', postgres.table = 'takings', postgres.form = 'upsert');
`

const (
	name             = "takings"
	series           = "new rows in the shared table"
	continuesWithin  = 10 * time.Second
	shops, customers = 8, 50
	tick             = 500 * time.Millisecond
	// writersFormat is the shard format from which each sink has its own writer.
	writersFormat = 18
)

type workload struct {
	stage       *stage.Stage
	sales, rows *stream.Topic
	pool        *pgxpool.Pool
}

func newWorkload(s *stage.Stage) (stage.Workload, error) {
	if s.Postgres == "" || s.Formats[0] < writersFormat {
		return nil, fmt.Errorf("a shared table needs --servers postgres and format %d: %w", writersFormat, errors.ErrUnsupported)
	}
	pool, err := pgxpool.New(context.Background(), s.Postgres)
	if err != nil {
		return nil, err
	}
	s.Cleanup(func() { go pool.Close() }) // it would wait for a server that is frozen or cut off
	return &workload{stage: s, pool: pool}, nil
}

// Setup implements stage.Workload.
func (w *workload) Setup(ctx context.Context) (err error) {
	s := w.stage
	w.sales, err = stream.NewTopic(ctx, s, "sales", 1)
	if err != nil {
		return err
	}
	w.rows, err = stream.NewTopic(ctx, s, name, 1)
	if err != nil {
		return err
	}
	if err := s.Keep(name+".sql", []byte(script)); err != nil {
		return err
	}
	file, err := exec.CommandContext(ctx, s.Cluster.Nodes()[0].Binary(), "sql", "--explain", filepath.Join(s.Dir, stage.KeptFolder, name+".sql")).Output()
	if err != nil {
		return fmt.Errorf("translate %s: %w", name, err)
	}
	s.Journal.Promise(series, journal.Terms{Owner: true, Target: schedule.Postgres, Within: continuesWithin})
	return stage.Apply(ctx, s, name, string(file), (*client.Client).ApplyJob, (*client.Client).ShowJobBriefly)
}

// Load implements stage.Workload. At each tick, every shop has a sale in every region.
func (w *workload) Load(ctx context.Context) {
	defer clock.Beside(ctx, w.watch)()
	random := w.stage.Random(name)
	for range clock.Ticks(ctx, tick) {
		for _, r := range w.stage.Cluster.DataRegions() {
			for shop := range int64(shops) {
				value, _ := json.Marshal(sale{shop, random.Int64N(customers), 1 + random.Int64N(100), time.Now().UnixMilli()}) // numbers can't fail
				w.sales.Produce(r.Name, 0, value, time.Time{})
			}
		}
	}
}

// watch records how long it takes until every row of the table reflects a new sale, again and again.
func (w *workload) watch(ctx context.Context) {
	for ctx.Err() == nil {
		since := time.Now().UnixMilli()
		stream.AwaitShown(ctx, w.stage, series, func(ctx context.Context) bool {
			var current int
			err := w.pool.QueryRow(ctx, "SELECT count(*) FROM takings WHERE latest > $1", since).Scan(&current)
			return err == nil && current == shops
		})
	}
}

// Check implements stage.Workload.
func (w *workload) Check(ctx context.Context) {
	last := func(string, int) []byte { return []byte(`{"shop":0,"customer":0,"amount":1,"sent":0}`) }
	if !w.sales.EndWith(ctx, last, time.Time{}) {
		return
	}
	want := expected(w.sales.Records())
	settle := func(what string, read func(context.Context) ([]row, error)) {
		stream.Settle(ctx, w.stage, verdict.Output, what, func(ctx context.Context) (int, error) {
			got, err := read(ctx)
			if err != nil {
				return 0, err
			}
			return len(want), compare(got, want)
		})
	}
	settle("the shared table", func(ctx context.Context) ([]row, error) {
		rows, _ := w.pool.Query(ctx, "SELECT shop, customers, amount, latest FROM takings") // rows has the error too
		return pgx.CollectRows(rows, pgx.RowToStructByPos[row])
	})
	for _, r := range w.stage.Cluster.DataRegions() {
		settle("the upsert topic in "+r.Name, func(ctx context.Context) ([]row, error) {
			if err := w.rows.CatchUp(ctx); err != nil {
				return nil, err
			}
			return compacted(w.rows.Records(), r.Name)
		})
	}
}
