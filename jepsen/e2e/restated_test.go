package e2e

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/lists"
)

const openTickets = `CREATE TABLE tickets (id BIGINT PRIMARY KEY, state TEXT) WITH (format = 'json', envelope = 'debezium');
CREATE MATERIALIZED VIEW waiting (id BIGINT PRIMARY KEY, state TEXT) AS SELECT id, state FROM tickets WHERE state = 'open';
CREATE SINK FROM waiting WITH (kafka.topic = 'waiting', kafka.form = 'upsert');`

// ticketDesk is a deployment of openTickets, and one application's copy of its rows.
type ticketDesk struct {
	*dev
	t       *testing.T
	clients map[string]*kgo.Client
	open    map[string]bool
}

func newTicketDesk(t *testing.T, sql, shards string, flags ...string) *ticketDesk {
	binary(t)
	file := filepath.Join(t.TempDir(), "tickets.sql")
	noError(t, os.WriteFile(file, []byte(sql), 0o600))
	d := startDev(t, t.TempDir(), append(flags, "--nodes", "1", "--shards", shards, "--partitions", "1", "--witness", "witness", "--job", file)...)
	return &ticketDesk{dev: d, t: t, clients: newTraffic(t, d.deployment, nil).clients, open: map[string]bool{}}
}

// set changes some tickets.
func (d *ticketDesk) set(region string, first, last int, state string) {
	for id := first; id <= last; id++ {
		value := fmt.Appendf(nil, `{"op":"r","ts_ms":%d,"after":{"id":%d,"state":%q}}`, time.Now().UnixMilli(), id, state)
		noError(d.t, d.clients[region].ProduceSync(d.t.Context(), &kgo.Record{Topic: "tickets", Value: value}).FirstErr())
	}
}

func (d *ticketDesk) consumer(region string, opts ...kgo.Opt) *kgo.Client {
	brokers := d.clients[region].OptValue(kgo.SeedBrokers).([]string)
	c, err := kgo.NewClient(append(opts, kgo.SeedBrokers(brokers...), kgo.ConsumeTopics("waiting"),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.FetchMaxWait(100*time.Millisecond))...)
	noError(d.t, err)
	d.t.Cleanup(c.Close)
	return c
}

// readUntil keeps the last record of each key until so many tickets are open, and returns how many records were restated.
func (d *ticketDesk) readUntil(c *kgo.Client, want int) (restated int) {
	d.t.Helper()
	ctx, cancel := context.WithTimeout(d.t.Context(), settleWithin)
	defer cancel()
	for len(d.open) != want {
		if ctx.Err() != nil {
			d.t.Fatalf("the consumer has %d open tickets, want %d: %v", len(d.open), want, d.open)
		}
		c.PollFetches(ctx).EachRecord(func(r *kgo.Record) {
			d.open[string(r.Key)] = true
			if r.Value == nil {
				delete(d.open, string(r.Key))
			}
			for _, h := range r.Headers {
				if h.Key == "restated" {
					restated++
				}
			}
		})
	}
	return restated
}

// The survivor hears that the tickets are closed before it hears that they were opened, so it never has their rows.
func TestAConsumerThatFailsOverKeepsNoDeletedRowOnceItsRegionReturns(t *testing.T) {
	t.Parallel()
	d := newTicketDesk(t, strings.Replace(openTickets, " AS ", " WITH (parallelism = 2) AS ", 1), "2")
	before, after := d.consumer(east), d.consumer(west)
	d.set(east, 0, 0, "open")
	d.readUntil(after, 1)
	d.order("cut", east, west)
	d.set(east, 1, 20, "open")
	d.readUntil(before, 21)
	d.killAll(east)
	d.order("heal", east, west)

	d.set(west, 1, 20, "closed")
	d.set(west, 21, 21, "open")
	d.readUntil(after, 22)
	await(t, settleWithin, "both shards to record the outage", func() (bool, string) {
		log := lastLines(filepath.Join(d.dir, west, nodeName(west, 0), "node.log"), 1<<16)
		return strings.Count(log, "will be restated") >= 2, log
	})
	d.killAll(west)
	d.restartAll(east)
	d.restartAll(west)
	if restated := d.readUntil(after, 2); restated != 20 {
		t.Errorf("%d records are restated, want the 20 tombstones", restated)
	}
}

// A ticket is closed in one region and reopened in the other, whose topic therefore never changes.
func TestAMovedGroupGetsBackARowThatOnlyItsOldRegionDeleted(t *testing.T) {
	t.Parallel()
	newTicketDesk(t, openTickets, "2", "--mirror", "--groups", "desk").moveGroup()
}

func TestANarrowJobWritesFromItsOwnShardsAndItsGroupMoves(t *testing.T) {
	t.Parallel()
	d := newTicketDesk(t, strings.Replace(openTickets, " AS ", " WITH (parallelism = 2) AS ", 1), "5", "--mirror", "--groups", "desk")
	d.moveGroup()
	shown := string(must(t, append([]string{"job", "show", "waiting", "--output", "table"}, d.endpoint(west)...)...))
	if !strings.Contains(shown, "parallelism 2, on shards 1 to 2") || metric(t, d.Regions[west].HTTP[0], `watershed_job_parallelism{job_name="waiting"}`) != 2 {
		t.Errorf("the metric or job show lacks the parallelism:\n%s", shown)
	}
	producers, err := kadm.NewClient(d.clients[west]).ListTransactions(t.Context(), nil, nil)
	noError(t, err)
	ofJobs := lists.Filter(producers.TransactionalIDs(), regexp.MustCompile(`-[0-9a-f]{32}-[0-9a-f]{16}-\d+$`).MatchString)
	if len(ofJobs) != 2 {
		t.Errorf("the producers are %q, want two of the job", producers.TransactionalIDs())
	}
	must(t, append([]string{"job", "repair", "waiting", "--dry-run"}, d.endpoint(west)...)...)
}

// moveGroup moves a consumer group while the regions are cut off from each other.
func (d *ticketDesk) moveGroup() {
	t := d.t
	before := d.consumer(east, kgo.ConsumerGroup("desk"))
	d.set(east, 0, 0, "open")
	d.readUntil(before, 1)
	noError(t, before.CommitUncommittedOffsets(t.Context()))
	await(t, settleWithin, "the group's offsets to be translated", func() (bool, string) {
		offsets, err := kadm.NewClient(d.clients[west]).FetchOffsets(t.Context(), "desk")
		translated, _ := offsets.Lookup("waiting", 0)
		return translated.At > 0, fmt.Sprint(offsets, err)
	})
	d.order("cut", east, west)
	d.set(east, 0, 0, "closed")
	d.readUntil(before, 0)
	noError(t, before.CommitUncommittedOffsets(t.Context()))
	before.Close()

	after := d.consumer(west, kgo.ConsumerGroup("desk"))
	d.set(west, 0, 1, "open")
	d.readUntil(after, 1)
	d.order("heal", east, west)
	// The cut stops the mirror. The next one may not know where the group has resumed, and then has the new ticket restated too.
	if restated := d.readUntil(after, 2); restated < 1 || restated > 2 {
		t.Errorf("%d records are restated, want each ticket at most once", restated)
	}
}
