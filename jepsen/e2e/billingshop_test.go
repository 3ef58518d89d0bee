package e2e

import (
	"bytes"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/debezium"
	"github.com/watershed-db/watershed/jepsen/kafka"
	"github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/log"
	client "github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/log/mirror"
)

var withDebezium = flag.Bool("billing.debezium", false, "run a real Debezium in the billing test, and record its change events in "+recordedChanges)

const (
	recordedChanges = "testdata/billing-changes.json.gz"
	shopCustomers   = 12 // that have usage. The last one is not in the table at first
	usagePartitions = 2
	shopTables      = `
CREATE TABLE plans (name text PRIMARY KEY, fee numeric(8,2), quota bigint, price numeric(8,2));
CREATE TABLE customers (id bigint PRIMARY KEY, name text, plan text REFERENCES plans);
CREATE TABLE usage (id text, customer bigint, units bigint, ts timestamptz);
INSERT INTO plans VALUES ('starter', 5, 100, 0.20), ('team', 49, 1000, 0.07), ('unlimited', 899.99, 1000000000, 0);
INSERT INTO customers SELECT i, 'customer ' || i, (ARRAY['starter', 'team'])[1 + i % 2] FROM generate_series(1, 11) i`
)

// shopTopics has the number of partitions of each region's source topics.
var shopTopics = map[string]map[string]int32{
	east: {"usage": usagePartitions, "shop.public.customers": 1, "shop.public.plans": 1},
	west: {"usage": usagePartitions},
}

// shop is the application around the billing job: a database whose changes go to us-east, and producers of usage in both regions.
type shop struct {
	t       *testing.T
	db      *postgres.Server
	writers map[string]*kgo.Client // by region
	readers map[string]*client.Client
	changes map[string][]changeEvent // by the statement that has caused them
	taken   map[string]int64         // by topic, the offset up to which changes are recorded

	mu       sync.Mutex
	random   *rand.Rand
	events   int
	recent   []usageEvent // produced, but not yet in the database
	eastLost bool
}

// changeEvent is a record as Debezium has written it. A tombstone has no Value.
type changeEvent struct {
	Key   json.RawMessage
	Value json.RawMessage `json:",omitempty"`
}

type usageEvent struct {
	ID       string    `json:"id"`
	Customer int       `json:"customer"`
	Units    int       `json:"units"`
	Time     time.Time `json:"ts"`
}

// openShop creates the topics, with Kafka's default retention. It fills them with a snapshot of the tables, and with last month's usage.
func openShop(t *testing.T, db *postgres.Server, brokers map[string]*kafka.Broker) *shop {
	s := &shop{t: t, db: db, writers: map[string]*kgo.Client{}, readers: map[string]*client.Client{},
		changes: map[string][]changeEvent{}, taken: map[string]int64{}, random: rand.New(rand.NewPCG(1, 2))}
	for region, topics := range shopTopics {
		writer, err := kgo.NewClient(kgo.SeedBrokers(brokers[region].Addr()), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(minAge))
		noError(t, err)
		t.Cleanup(writer.Close)
		s.writers[region], s.readers[region] = writer, dialKafka(t, brokers[region].Addr())
		createTopic(t, writer, "overages", 1)
		for topic, partitions := range topics {
			createTopicWith(t, writer, topic, partitions, map[string]*string{"retention.ms": new("604800000")})
		}
	}
	db.Query(t, shopTables)
	if *withDebezium {
		debezium.Serve(t, db, brokers[east].Addr(), "shop", "public.customers,public.plans")
	} else {
		packed, err := os.ReadFile(recordedChanges)
		noError(t, err)
		text, err := gzip.NewReader(bytes.NewReader(packed))
		noError(t, err)
		noError(t, json.NewDecoder(text).Decode(&s.changes))
	}
	for _, table := range []string{"customers", "plans"} {
		s.capture(table, "the snapshot of "+table, s.count("SELECT count(*) FROM "+table))
	}
	now := time.Now().UTC()
	for hour := range 400 {
		noError(t, s.use(time.Date(now.Year(), now.Month()-1, 1, hour, 0, 0, 0, time.UTC)))
	}
	return s
}

func (s *shop) count(query string) int {
	n, err := strconv.Atoi(s.db.Query(s.t, query))
	noError(s.t, err)
	return n
}

// change runs a statement, and returns when its change events are in Kafka.
func (s *shop) change(table, statement string) {
	records := s.count("WITH changed AS (" + statement + " RETURNING 1) SELECT count(*) FROM changed")
	if strings.HasPrefix(statement, "DELETE") {
		records *= 2 // a tombstone follows each
	}
	s.capture(table, statement, records)
}

// capture records the next n records that Debezium writes for a table, or else writes the recorded ones.
func (s *shop) capture(table, cause string, n int) {
	topic := "shop.public." + table
	if *withDebezium {
		await(s.t, settleWithin, "Debezium to write "+cause, func() (bool, string) {
			fresh := lists.Filter(s.records(east, topic), func(r log.Record) bool { return r.Offset >= s.taken[topic] })
			s.changes[cause] = lists.Map(fresh, func(r log.Record) changeEvent { return changeEvent{r.Key, r.Value} })
			return len(fresh) == n, fmt.Sprintf("%d of %d records", len(fresh), n)
		})
		s.taken[topic] += int64(n)
		return
	}
	if len(s.changes[cause]) != n {
		s.t.Fatalf("%d of %d change events are recorded for %s: run the test with -billing.debezium", len(s.changes[cause]), n, cause)
	}
	for _, e := range s.changes[cause] {
		noError(s.t, s.writers[east].ProduceSync(s.t.Context(), &kgo.Record{Topic: topic, Key: e.Key, Value: e.Value}).FirstErr())
	}
}

// finish stores what a real Debezium has written.
func (s *shop) finish() {
	if *withDebezium {
		var packed bytes.Buffer
		text := gzip.NewWriter(&packed)
		noError(s.t, errors.Join(json.NewEncoder(text).Encode(s.changes), text.Close()))
		noError(s.t, os.WriteFile(recordedChanges, packed.Bytes(), 0o644))
	}
}

// records reads a topic of one partition.
func (s *shop) records(region, topic string) []log.Record {
	await(s.t, settleWithin, topic+" to have a leader", func() (bool, string) {
		_, err := s.readers[region].Spans(s.t.Context(), topic)
		return err == nil, fmt.Sprint(err)
	})
	return committed(s.t, s.readers[region], log.Partition{Topic: topic})
}

// regions lists those that are up.
func (s *shop) regions() []string {
	if s.eastLost {
		return []string{west}
	}
	return []string{east, west}
}

// use produces a new event. It sends every fifth one twice, as a producer does that retries in either region.
func (s *shop) use(at time.Time) error {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.events++
	e := usageEvent{fmt.Sprint("e", s.events), 1 + s.random.IntN(shopCustomers), 1 + s.random.IntN(50), at}
	if s.events%5 == 0 {
		return errors.Join(s.send(e), s.send(e))
	}
	return s.send(e)
}

func (s *shop) send(e usageEvent) error {
	value, err := json.Marshal(e)
	if err != nil {
		return err
	}
	s.recent = append(s.recent, e)
	up := s.regions()
	record := &kgo.Record{Topic: "usage", Partition: s.random.Int32N(usagePartitions), Value: value}
	return s.writers[up[s.random.IntN(len(up))]].ProduceSync(s.t.Context(), record).FirstErr()
}

// underTraffic produces events before, during and after do. Then it adds all records to the database's table usage, with their duplicates.
func (s *shop) underTraffic(do func()) {
	now := func() time.Time { return time.Now().UTC().Truncate(time.Millisecond) }
	burst := func() {
		for range 50 {
			noError(s.t, s.use(now()))
		}
	}
	burst()
	ctx, stop := context.WithCancel(s.t.Context())
	defer stop()
	ended := make(chan error, 1)
	go func() {
		var err error
		for err == nil && clock.Sleep(ctx, 500*time.Millisecond) {
			err = s.use(now())
		}
		ended <- err
	}()
	do()
	stop()
	noError(s.t, <-ended)
	burst()
	rows, err := json.Marshal(s.recent)
	noError(s.t, err)
	s.db.Query(s.t, fmt.Sprintf("INSERT INTO usage SELECT * FROM json_populate_recordset(NULL::usage, '%s')", rows))
	s.recent = nil
}

// failOver moves the producers to eu-west when lose has ended us-east. They send their recent events again, which may not have left that region.
func (s *shop) failOver(lose func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	lose()
	s.eastLost = true
	for _, e := range s.recent {
		noError(s.t, s.send(e))
	}
}

func (s *shop) failBack() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.eastLost = false
}

// trim deletes all records of the source topics, as their retention would. The jobs must have read them. It waits for the mirrors.
func (s *shop) trim() {
	for region, other := range map[string]string{east: west, west: east} {
		admin := kadm.NewClient(s.writers[region])
		ends, err := admin.ListEndOffsets(s.t.Context(), lists.SortedKeys(shopTopics[region])...)
		noError(s.t, errors.Join(err, ends.Error()))
		ends.Each(func(end kadm.ListedOffset) {
			await(s.t, settleWithin, "the copy of "+region+"/"+end.Topic, func() (bool, string) {
				reach, err := mirror.NewCopies(s.readers[other], crdt.RegionID(region)).Reach(s.t.Context(), log.Partition{Topic: end.Topic, Index: end.Partition})
				return err == nil && reach.Next >= end.Offset, fmt.Sprint(reach, err)
			})
		})
		deleted, err := admin.DeleteRecords(s.t.Context(), ends.Offsets())
		noError(s.t, errors.Join(err, deleted.Error()))
	}
}
