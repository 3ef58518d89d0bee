package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/debezium"
	"github.com/watershed-db/watershed/jepsen/postgres"
)

const (
	captureColumns = "id BIGINT PRIMARY KEY, customer BIGINT, cents BIGINT, status TEXT, note TEXT"
	// rowsATransaction is how many rows each transaction of the timed changes updates.
	rowsATransaction = 10
	// The commits whose latency is timed, and those before them.
	timedCommits, untimedCommits = 100, 20
)

// captureRun is a run of `bench capture`.
type captureRun struct {
	testbed
	rows       int
	ways       []string
	profiles   string
	server     *postgres.Server
	db         *pgconn.PgConn
	deployment *deployment
	pinged     int // the id of the next row whose latency is timed
}

// conveyor brings the changes of the tables WAY_orders and WAY_pings to topics.
type conveyor struct {
	orders string // the topic
	pings  string // the options with which a job reads the table
	whole  bool   // its views can show whole transactions
	cpu    func() (time.Duration, error)
	stop   func()
}

// measureCapture compares a capture of PostgreSQL with Debezium, on one database and one broker.
func measureCapture(ctx context.Context, args []string) error {
	r := &captureRun{}
	f := flags("capture")
	f.StringVar(&r.watershed, "watershed", "", "the binary of watershed")
	f.BoolVar(&r.embedded, "embedded", false, "use an embedded broker and leave Debezium out, which needs no Java")
	ways := f.String("ways", "debezium,debezium_tuned,capture", "what takes a turn")
	f.IntVar(&r.rows, "rows", 1_000_000, "the rows of the snapshot; half as many are then updated")
	f.StringVar(&r.profiles, "profiles", "", "a folder for CPU profiles of the nodes")
	_ = f.Parse(args) // exits by itself
	if r.rows < 1000 {
		return errors.New("--rows must be at least 1000")
	}
	for way := range strings.SplitSeq(*ways, ",") {
		_, isDebezium := debeziumSettings[way]
		if !isDebezium && way != "capture" {
			return fmt.Errorf("--ways has %q, which is not debezium, debezium_tuned or capture", way)
		}
		if !isDebezium || !r.embedded {
			r.ways = append(r.ways, way)
		}
	}
	return r.run(ctx, bothCompilers, r.compare)
}

func (r *captureRun) compare(ctx context.Context) (err error) {
	r.server, err = postgres.Start(ctx)
	if err != nil {
		return err
	}
	defer r.server.Close()
	if err := r.connect(ctx); err != nil {
		return err
	}
	defer r.db.Close(ctx)
	secret := filepath.Join(r.dir, "dsn")
	if err := os.WriteFile(secret, []byte(r.server.DSN()), 0o600); err != nil {
		return err
	}
	r.deployment, err = deploy(ctx, r.watershed, 2, "--kafka", region+"="+r.broker, "--target", "postgres:db=file:"+secret)
	if err != nil {
		return err
	}
	defer r.deployment.stop()

	fmt.Println("| | rows of a snapshot a second; per core | changes a second; per core | median ms from a commit to the view's row | with whole transactions |")
	fmt.Println("|---|---|---|---|---|")
	for _, way := range r.ways {
		start := r.startCapture
		if way != "capture" {
			start = func(ctx context.Context) (conveyor, error) { return r.startDebezium(ctx, way) }
		}
		if err := r.turn(ctx, way, start); err != nil {
			return fmt.Errorf("%s: %w", way, err)
		}
	}
	return nil
}

// connect turns logical decoding on, and opens the connection that writes.
func (r *captureRun) connect(ctx context.Context) (err error) {
	r.db, err = pgconn.Connect(ctx, r.server.DSN())
	if err != nil {
		return err
	}
	if err := errors.Join(r.exec(ctx, "ALTER SYSTEM SET wal_level = logical"), r.db.Close(ctx)); err != nil {
		return err
	}
	r.server.Kill()
	if err := r.server.Run(ctx); err != nil {
		return err
	}
	r.db, err = pgconn.Connect(ctx, r.server.DSN())
	return err
}

func (r *captureRun) exec(ctx context.Context, format string, args ...any) error {
	_, err := r.db.Exec(ctx, fmt.Sprintf(format, args...)).ReadAll()
	return err
}

// withoutSchemas leaves the schemas out of Debezium's records. With them, as by default, each record is several times as large.
const withoutSchemas = `key.converter=org.apache.kafka.connect.json.JsonConverter
key.converter.schemas.enable=false
value.converter=org.apache.kafka.connect.json.JsonConverter
value.converter.schemas.enable=false
`

// debeziumSettings has those of each way through Debezium. By default it looks for changes only twice a second, and sends small batches.
var debeziumSettings = map[string]string{
	"debezium": withoutSchemas,
	"debezium_tuned": withoutSchemas + `poll.interval.ms=5
max.batch.size=8192
max.queue.size=32768
producer.override.batch.size=500000
producer.override.compression.type=snappy
`,
}

func (r *captureRun) startDebezium(ctx context.Context, way string) (conveyor, error) {
	orders, pings := "public."+way+"_orders", "public."+way+"_pings"
	if err := r.deployment.makeTopicsOf(ctx, 1, way+"."+orders, way+"."+pings); err != nil {
		return conveyor{}, err
	}
	own := fmt.Sprintf("slot.name=%s\npublication.name=%[1]s\n", way)
	worker, err := debezium.Start(ctx, r.dir, debezium.Options{Broker: r.broker, JVM: []string{"-Xmx2g", "-XX:+UseParallelGC"},
		Connector: debezium.Postgres(r.server, way, orders+","+pings) + own + debeziumSettings[way]})
	if err != nil {
		return conveyor{}, err
	}
	return conveyor{orders: way + "." + orders, pings: fmt.Sprintf("topic = '%s.%s', format = 'json', envelope = 'debezium'", way, pings),
		cpu: func() (time.Duration, error) { return processTime(worker.Pid()) }, stop: worker.Kill}, nil
}

// startCapture pauses the job that reads the large table, so that the nodes' CPU time is that of the capture.
func (r *captureRun) startCapture(ctx context.Context) (conveyor, error) {
	c := conveyor{pings: "postgres.target = 'db', postgres.table = 'capture_pings'", whole: true, cpu: r.deployment.cpu, stop: func() {}}
	err := r.apply(ctx, fmt.Sprintf(`CREATE TABLE orders (%s) WITH (postgres.target = 'db', postgres.table = 'capture_orders');
CREATE MATERIALIZED VIEW bulk AS SELECT * FROM orders;`, captureColumns))
	if err == nil {
		err = r.command(ctx, "job", "pause", "bulk")
	}
	if err != nil {
		return c, err
	}
	err = await(ctx, startWithin, func() (bool, error) {
		captures, err := r.deployment.client.Captures(ctx)
		if len(captures) > 0 && len(captures[0].GetTables()) > 0 {
			c.orders = captures[0].GetTables()[0].GetTopic()
		}
		return c.orders != "", err
	})
	return c, err
}

func (r *captureRun) apply(ctx context.Context, sql string) error {
	file := filepath.Join(r.dir, "job.sql")
	if err := os.WriteFile(file, []byte(sql), 0o644); err != nil {
		return err
	}
	return r.command(ctx, "job", "apply", file)
}

func (r *captureRun) command(ctx context.Context, args ...string) error {
	_, err := measure(ctx, true, r.watershed, append(args, "--endpoint", strings.Join(r.deployment.grpc, ","))...)
	return err
}

// turn measures one way from the database to Kafka, on tables of its own, and prints its row.
func (r *captureRun) turn(ctx context.Context, way string, start func(context.Context) (conveyor, error)) error {
	err := r.exec(ctx, `CREATE TABLE %[1]s_orders (%[2]s); CREATE TABLE %[1]s_pings (id BIGINT PRIMARY KEY);
INSERT INTO %[1]s_orders SELECT n, n %% 50000, n %% 9973, 'paid', md5(n::text) FROM generate_series(1, %[3]d) n`, way, captureColumns, r.rows)
	if err != nil {
		return err
	}
	c, err := start(ctx)
	if err != nil {
		return err
	}
	defer c.stop()
	orders, err := r.consumer(c.orders)
	if err != nil {
		return err
	}
	defer orders.Close()

	snapshot, err := r.rates(ctx, orders, c, r.rows, way+"-snapshot")
	if err != nil {
		return fmt.Errorf("the snapshot: %w", err)
	}
	transactions := r.rows / 2 / rowsATransaction
	written := make(chan error, 1)
	go func() {
		written <- r.exec(ctx, `DO $$ BEGIN FOR i IN 0..%d LOOP SET LOCAL synchronous_commit = off;
UPDATE %s_orders SET cents = cents + 1 WHERE id BETWEEN i * %[3]d + 1 AND (i + 1) * %[3]d; COMMIT; END LOOP; END $$`, transactions-1, way, rowsATransaction)
	}()
	changes, err := r.rates(ctx, orders, c, transactions*rowsATransaction, way+"-changes")
	if err = errors.Join(err, <-written); err != nil {
		return fmt.Errorf("the changes: %w", err)
	}
	median, err := r.latency(ctx, way, c, false)
	whole := "-"
	if err == nil && c.whole {
		whole, err = r.latency(ctx, way, c, true)
	}
	if err == nil {
		fmt.Printf("| %s | %s | %s | %s | %s |\n", way, snapshot, changes, median, whole)
	}
	return err
}

func (r *captureRun) consumer(topic string) (*kgo.Client, error) {
	return kgo.NewClient(kgo.SeedBrokers(r.broker), kgo.ConsumeTopics(topic), kgo.FetchIsolationLevel(kgo.ReadCommitted()),
		kgo.MetadataMinAge(100*time.Millisecond))
}

// rates waits for so many records. It times those after the first half, in which a JVM starts and compiles its code.
func (r *captureRun) rates(ctx context.Context, from *kgo.Client, c conveyor, records int, name string) (string, error) {
	early, err := receive(ctx, from, records/2)
	if err != nil {
		return "", err
	}
	before, err := c.cpu()
	if err != nil {
		return "", err
	}
	began := time.Now()
	awaitProfiles := r.deployment.startProfiles(ctx, subfolder(r.profiles, name), 2*time.Second)
	timed, err := receive(ctx, from, records-early)
	took := time.Since(began)
	after, cpuErr := c.cpu()
	rates := fmt.Sprintf("%.0f; %.0f", float64(timed)/took.Seconds(), float64(timed)/(after-before).Seconds())
	return rates, errors.Join(err, cpuErr, awaitProfiles())
}

// receive waits for at least so many records, and returns how many have come.
func receive(ctx context.Context, from *kgo.Client, least int) (got int, _ error) {
	for got < least {
		ctx, cancel := context.WithTimeout(ctx, startWithin)
		fetches := from.PollFetches(ctx)
		cancel()
		if err := fetches.Err(); err != nil {
			return got, fmt.Errorf("after %d of %d records: %w", got, least, err)
		}
		got += fetches.NumRecords()
	}
	return got, nil
}

// latency inserts one row at a time, and returns the median milliseconds until a consumer of a view's sink has it. It then deletes the
// view, which would take CPU time from the next one.
func (r *captureRun) latency(ctx context.Context, way string, c conveyor, consistent bool) (string, error) {
	view := fmt.Sprintf("%s_seen_%t", way, consistent)
	if err := r.deployment.makeTopicsOf(ctx, 1, view); err != nil {
		return "", err
	}
	err := r.apply(ctx, fmt.Sprintf(`CREATE TABLE %[1]s_pings (id BIGINT PRIMARY KEY) WITH (%[2]s);
CREATE MATERIALIZED VIEW %[3]s WITH (consistent = %[4]t) AS SELECT * FROM %[1]s_pings WHERE id >= %[5]d;
CREATE SINK FROM %[3]s WITH (kafka.topic = '%[3]s', kafka.form = 'upsert');`, way, c.pings, view, consistent, r.pinged))
	if err != nil {
		return "", err
	}
	seen, err := r.consumer(view)
	if err != nil {
		return "", err
	}
	defer seen.Close()
	var took []float64
	for range untimedCommits + timedCommits {
		clock.Sleep(ctx, time.Duration(50+r.pinged*37%100)*time.Millisecond) // so that the commits fall evenly into any period of polling
		if err := r.exec(ctx, "INSERT INTO %s_pings VALUES (%d)", way, r.pinged); err != nil {
			return "", err
		}
		committed := time.Now()
		if err := receiveRow(ctx, seen, r.pinged); err != nil {
			return "", fmt.Errorf("the view's row %d: %w", r.pinged, err)
		}
		took, r.pinged = append(took, time.Since(committed).Seconds()*1000), r.pinged+1
	}
	return fmt.Sprintf("%.0f", spreadOf(took[untimedCommits:]).median), r.command(ctx, "job", "delete", view, "--yes")
}

// receiveRow waits for the record that has an id. Any other one, such as a second version of the last row, must not end the wait.
func receiveRow(ctx context.Context, from *kgo.Client, id int) error {
	ctx, cancel := context.WithTimeout(ctx, startWithin)
	defer cancel()
	for {
		fetches := from.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return err
		}
		for record := range fetches.RecordsAll() {
			var row struct{ ID *int }
			if json.Unmarshal(record.Value, &row) == nil && row.ID != nil && *row.ID == id {
				return nil
			}
		}
	}
}
