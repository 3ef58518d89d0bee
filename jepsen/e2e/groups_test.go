package e2e

import (
	"cmp"
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/kafka"
	"github.com/watershed-db/watershed/jepsen/port"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/log/embedded"
	client "github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/log/mirror/groups"
)

var groupShards = flag.Int("groups.shards", 2, "the shards of the deployment in which consumer groups move")

const groupViews = `
CREATE SOURCE orders (id BIGINT, k BIGINT, ts TIMESTAMP, WATERMARK FOR ts AS ts - INTERVAL '1' SECOND) WITH (format = 'json', time.unit = 'ms');
CREATE SOURCE payments (id BIGINT, ts TIMESTAMP, WATERMARK FOR ts AS ts - INTERVAL '1' SECOND) WITH (format = 'json', time.unit = 'ms');

CREATE MATERIALIZED VIEW placed AS SELECT id AS placed FROM orders WHERE id >= 0;
CREATE MATERIALIZED VIEW minutes AS SELECT window_start, k, count(*) AS n
  FROM TUMBLE(orders, ts, INTERVAL '1' MINUTE) WHERE id >= 0 GROUP BY window_start, window_end, k;
CREATE MATERIALIZED VIEW paid AS SELECT o.id AS paid
  FROM orders o JOIN payments p ON o.id = p.id AND p.ts BETWEEN o.ts AND o.ts + INTERVAL '10' SECOND WHERE o.id >= 0;
CREATE MATERIALIZED VIEW buyers AS SELECT o.k AS buyer, count(*) AS n
  FROM orders o JOIN payments p ON o.id = p.id AND p.ts BETWEEN o.ts AND o.ts + INTERVAL '10' SECOND WHERE o.id >= 0 GROUP BY o.k;
CREATE MATERIALIZED VIEW top (PRIMARY KEY (top)) AS SELECT id AS top
  FROM (SELECT id, row_number() OVER (PARTITION BY k ORDER BY id DESC) AS place FROM orders WHERE id >= 0) ranked WHERE place <= 2;

CREATE SINK FROM placed WITH (kafka.topic = 'out-placed', kafka.form = 'append', kafka.corrections = 'reject');
CREATE SINK FROM paid WITH (kafka.topic = 'out-paid', kafka.form = 'append', kafka.corrections = 'reject');
CREATE SINK FROM minutes WITH (kafka.topic = 'out-minutes', kafka.form = 'upsert');
CREATE SINK FROM buyers WITH (kafka.topic = 'out-buyers', kafka.form = 'upsert');
CREATE SINK FROM top WITH (kafka.topic = 'out-top', kafka.form = 'upsert');
`

var (
	groupTopics     = []string{"out-placed", "out-paid", "out-minutes", "out-buyers", "out-top"}
	groupPartitions = map[string]int32{east: 3, west: 2}
)

func TestAConsumerGroupMovesBetweenRegions(t *testing.T) {
	t.Parallel()
	binary(t)
	d := installGroups(t, "", func() groupKafka { return embeddedGroupKafka(t) })
	billing, cache := newApplication("billing", withFranzGo), newApplication("cache", withFranzGo)
	otherCache := newApplication("cache", withFranzGo)
	d.wave(east, west)
	d.systemctl("stop watershed-mirror", east, west)
	d.read(east, billing, cache)
	d.read(west, otherCache)

	t.Log("the group lags within rows that were written while no mirror ran")
	d.wave(east, west)
	d.read(east, billing, cache)
	seen := d.ends(west)
	d.wave(east, west)
	d.systemctl("restart watershed-mirror", east, west)
	await(t, settleWithin, "the lagging group's offsets", func() (bool, string) { return d.passed(west, billing, seen) })
	d.read(west, billing)

	t.Log("two applications have one name")
	d.shows("cache", west, "conflict")
	d.refuses("offsets of group cache", "rename one")
	d.read(west, otherCache)

	t.Log("a share group can't be translated")
	d.share(east, "queue", "out-paid")
	d.refuses("offsets of group queue", "share.auto.offset.reset")

	t.Log("the jobs are changed")
	d.apply(strings.ReplaceAll(groupViews, "id >= 0", "id >= -1"), "--replace")
	d.wave(east, west)
	d.catchUp(west, east, billing)
	d.wave(east, west)
	d.read(east, billing)

	t.Log("a topic is recreated, and repaired")
	d.catchUp(east, west, billing)
	noError(t, d.kafka[west].DeleteTopic(t.Context(), "out-top"))
	d.create(west, "out-top", 4)
	d.wave(east, west)

	d.outage(billing)
}

func TestAGroupIsProtectedAgainAfterARollingMove(t *testing.T) {
	t.Parallel()
	binary(t)
	d := installGroups(t, "", func() groupKafka { return embeddedGroupKafka(t) })
	billing := newApplication("billing", withFranzGo)
	d.wave(east, west)
	d.catchUp(east, west, billing)
	d.shows(billing.group, west, "current")

	t.Log("a new consumer starts in west, while the old one keeps committing")
	old := d.member(east, billing.group)
	d.systemctl("stop watershed-mirror", west) // else the new consumer would go on from wherever the old one is
	d.wave(east, west)
	d.read(west, billing)
	d.systemctl("restart watershed-mirror", west)
	d.refuses("offsets of group billing", "run it in only one")
	await(t, settleWithin, "the mirror in west to see the arrival", func() (bool, string) {
		statuses, err := groups.Read(t.Context(), d.kafka[west], "shop", east, time.Now())
		arrived := lists.Count(statuses, func(s groups.Status) bool { return s.State == groups.Local || s.State == groups.Conflict })
		return arrived == len(groupTopics), fmt.Sprint(statuses, err)
	})
	d.wave(east, west)
	d.shows(billing.group, west, "conflict")
	old()

	t.Log("it is alone")
	d.read(west, billing)
	current := d.member(west, billing.group)
	d.shows(billing.group, east, "current")
	current()
	d.wave(east, west)
	d.catchUp(west, east, billing)
	d.wave(east, west)
	d.read(east, billing)
}

func TestARegionWhoseMirrorCantCreateItsTopicIsNotReady(t *testing.T) {
	t.Parallel()
	binary(t)
	d := installGroups(t, "mirror: {replication: 3}", func() groupKafka { return embeddedGroupKafka(t) }) // of one broker
	d.refuses("consumer groups of us-east: its mirror fails", "INVALID_REPLICATION_FACTOR")
}

func TestThreeClientsMoveBetweenRealClustersWithTheACLsOfInit(t *testing.T) {
	if !kafka.Asked() {
		t.Skipf("ACLs need %s=1", kafka.FlagEnv)
	}
	binary(t)
	if ok, reason := kafka.Available(); !ok {
		leftout.Skip(t, "Kafka's ACLs", reason)
	}
	if exec.Command(groupPython(), "-c", "import confluent_kafka").Run() != nil {
		leftout.Skip(t, "librdkafka", "set WATERSHED_PYTHON to a Python with confluent-kafka")
	}
	const logins = `kafka: {sasl: {mechanism: plain, user: watershed, password: "file:secrets/kafka"}}
logins: {mirror: {sasl: {mechanism: plain, user: mirror, password: "file:secrets/kafka"}}}`
	d := installGroups(t, logins, func() groupKafka {
		b, err := kafka.Start(t.Context(), kafka.Options{DataDir: t.TempDir(), Users: map[string]string{"mirror": "secret", "watershed": "secret"}})
		noError(t, err)
		return groupKafka{addr: b.Addr(), login: b.LoginAddr(), kill: b.Kill, start: b.Restart}
	})
	d.wave(east, west)
	d.outage(newApplication("java", withJava), newApplication("librdkafka", withLibrdkafka), newApplication("franz-go", withFranzGo))
	d.share(east, "queue", "out-paid")
	d.refuses("offsets of group queue", "share.auto.offset.reset")
}

// outage moves applications to west while east is lost, and back afterwards.
func (d *groupDeployment) outage(all ...*application) {
	d.catchUp(east, west, all...)
	d.shows(all[0].group, west, "current")
	d.x.eventually("curl --silent --fail --cacert shop/ca.crt -H \"Authorization: Bearer $(cat shop/prometheus/token)\" https://"+d.hosts[west]+":7404/metrics",
		fmt.Sprintf(`watershed_mirror_group_lag_records{group=%q,origin=%q,topic="out-paid"} 0`, all[0].group, east))

	d.t.Log("east is lost")
	d.m.crash(d.hosts[east])
	d.kafka[east].kill()
	d.wave(west)
	d.read(west, all...)

	d.t.Log("east returns")
	noError(d.t, d.kafka[east].start(d.t.Context()))
	d.systemctl("restart watershed", east)
	d.systemctl("restart watershed-mirror", east)
	d.wave(east, west)
	d.catchUp(west, east, all...)
	d.shows(all[0].group, west, "local")
	d.wave(east, west)
	d.read(east, all...)
}

// application is a consumer that keeps its rows when it moves.
type application struct {
	group  string
	client groupClient
	rows   heldRows
	home   string // where it has begun
}

func newApplication(group string, with groupClient) *application {
	return &application{group: group, client: with, rows: heldRows{}}
}

// groupKafka is a region's broker. Watershed connects to login, and the test to addr.
type groupKafka struct {
	*client.Client
	addr, login string
	kill        func()
	start       func(context.Context) error
}

func embeddedGroupKafka(t *testing.T) groupKafka {
	config := embedded.Config{DataDir: t.TempDir(), Ports: []int{port.For(t)}}
	var b *embedded.Broker
	k := groupKafka{addr: port.Address(config.Ports[0]), login: port.Address(config.Ports[0])}
	k.start = func(context.Context) (err error) {
		b, err = embedded.Start(config)
		return err
	}
	k.kill = func() {
		if b != nil {
			b.Close()
			b = nil
		}
	}
	noError(t, k.start(t.Context()))
	return k
}

// groupDeployment runs groupViews on what init deploys.
type groupDeployment struct {
	t     *testing.T
	x     *terminal
	m     *machines
	hosts map[string]string
	kafka map[string]groupKafka
	began time.Time
	waves int
	want  heldRows
}

func installGroups(t *testing.T, more string, start func() groupKafka) *groupDeployment {
	d := &groupDeployment{t: t, x: newTerminal(t, "guides/consumer-failover.md"), kafka: map[string]groupKafka{}, want: heldRows{}}
	d.began = time.Now().UTC().Truncate(time.Minute).Add(-20 * time.Minute)
	for _, region := range []string{east, west} {
		k := start()
		t.Cleanup(k.kill)
		var err error
		k.Client, err = client.Dial(t.Context(), client.Config{Brokers: []string{k.addr}}, hclog.NewNullLogger())
		noError(t, err)
		t.Cleanup(k.Close)
		d.kafka[region] = k
		d.create(region, "orders", 1)
		d.create(region, "payments", 1)
		for _, topic := range groupTopics {
			d.create(region, topic, groupPartitions[region])
		}
	}
	d.m = newMachines(d.x)
	d.hosts = map[string]string{east: d.m.host(1), west: d.m.host(2)}
	d.x.run(fmt.Sprintf(`mkdir secrets; printf secret > secrets/kafka; cat > shop.yaml <<END
deployment: shop
shards: %d
ownership: {lease: 5s}
topics: {read: [orders, payments], write: ["out-*"]}
mirror: {offsets: {groups: ["*"]}}
%s
regions:
  - {name: us-east, hosts: [%s], kafka: {brokers: [%q]}}
  - {name: eu-west, hosts: [%s], kafka: {brokers: [%q]}}
  - {name: tie, witness: true, hosts: [%s]}
END`, *groupShards, more, d.hosts[east], d.kafka[east].login, d.hosts[west], d.kafka[west].login, d.m.host(3)), "watershed init shop.yaml")
	if strings.Contains(more, "logins:") {
		tools, err := filepath.Abs("../kafka/kafka.sh")
		noError(t, err)
		for region, k := range d.kafka { // the administrator has a listener of its own
			d.x.program("kafka-acls.sh", fmt.Sprintf(`exec bash %q tool AclCommand --bootstrap-server %s "${@:3}"`, tools, k.addr))
			d.x.run("shop/acls.sh " + region)
		}
	}
	d.x.run("shop/install.sh")
	d.x.before = "source shop/env\n"
	d.apply(groupViews, "")
	return d
}

func (d *groupDeployment) create(region, topic string, partitions int32) {
	_, err := d.kafka[region].CreateTopic(d.t.Context(), topic, partitions, 1, nil)
	noError(d.t, err)
}

func (d *groupDeployment) apply(sql, flags string) {
	noError(d.t, os.WriteFile(filepath.Join(d.x.dir, "shop.sql"), []byte(sql), 0o600))
	d.x.run("watershed job apply shop.sql --timeout 5m " + flags)
}

func (d *groupDeployment) systemctl(command string, regions ...string) {
	for _, region := range regions {
		d.x.run("ssh " + d.hosts[region] + " systemctl " + command)
	}
}

// wave spreads one minute's orders and payments over some regions, and waits until their topics have the rows.
func (d *groupDeployment) wave(regions ...string) {
	d.t.Helper()
	const orders, keys = 100, 10
	minute := d.began.Add(time.Duration(d.waves) * time.Minute)
	send := func(region, topic string, id int, at time.Time) {
		value := fmt.Appendf(nil, `{"id":%d,"k":%d,"ts":%d}`, id, id%keys, at.UnixMilli())
		noError(d.t, d.kafka[region].Append(d.t.Context(), log.Message{Topic: topic, Value: value}))
	}
	for id := d.waves * orders; id < (d.waves+1)*orders; id++ {
		send(regions[id/keys%len(regions)], "orders", id, minute.Add(30*time.Second))
		send(regions[id%len(regions)], "payments", id, minute.Add(31*time.Second))
		d.want[fmt.Sprintf(`{"placed":%d}`, id)] = onlyOnce
		d.want[fmt.Sprintf(`{"paid":%d}`, id)] = onlyOnce
		d.want[fmt.Sprintf(`{"top":%d}`, id)] = fmt.Sprintf(`{"top":%d}`, id)
		delete(d.want, fmt.Sprintf(`{"top":%d}`, id-2*keys))
	}
	d.waves++
	for k := range keys {
		window := fmt.Sprintf(`{"window_start":%q,"k":%d`, minute.Format(time.RFC3339), k)
		d.want[window+"}"] = fmt.Sprintf(`%s,"n":%d}`, window, orders/keys)
		d.want[fmt.Sprintf(`{"buyer":%d}`, k)] = fmt.Sprintf(`{"buyer":%d,"n":%d}`, k, d.waves*orders/keys)
	}
	for _, region := range regions { // no view counts these, but they close the minute
		send(region, "orders", -2, minute.Add(80*time.Second))
		send(region, "payments", -3, minute.Add(80*time.Second))
	}
	for _, region := range regions {
		await(d.t, settleWithin, fmt.Sprint("wave ", d.waves, " in ", region), func() (bool, string) {
			return heldRows{}.take(d.unread(region, "nobody", d.ends(region))).equals(d.want)
		})
	}
}

func (d *groupDeployment) ends(region string) (spans map[log.Partition]log.Span) {
	await(d.t, settleWithin, "the topics' ends in "+region, func() (bool, string) {
		var err error
		spans, err = d.kafka[region].Spans(d.t.Context(), groupTopics...)
		return err == nil, fmt.Sprint(err)
	})
	return spans
}

// unread returns the records between a group's offsets and some ends.
func (d *groupDeployment) unread(region, group string, ends map[log.Partition]log.Span) (lines []string) {
	await(d.t, settleWithin, "the records in "+region, func() (bool, string) {
		lines = nil
		committed, err := d.kafka[region].Committed(d.t.Context(), group)
		for p, span := range ends {
			for at := committed[p]; err == nil && at < span.End; {
				var records []log.Record
				records, at, err = d.kafka[region].Fetch(d.t.Context(), p, at, 1<<20)
				for i := 0; i < len(records) && records[i].Offset < span.End; i++ {
					lines = append(lines, recordLine(records[i].Key, records[i].Value))
				}
			}
		}
		return err == nil, fmt.Sprint(err)
	})
	return lines
}

// read runs applications in a region until they have its records. None may then lack a row, or have got an appended one twice.
func (d *groupDeployment) read(region string, all ...*application) {
	d.t.Helper()
	for _, a := range all {
		await(d.t, settleWithin, a.group+" to have all rows in "+region, func() (bool, string) {
			reset := "latest" // the default of Java and librdkafka, with which a group without offsets loses rows
			a.home = cmp.Or(a.home, region)
			if region == a.home { // it has no commits in partitions that were empty
				reset = "earliest"
			}
			if n := len(d.unread(region, a.group, d.ends(region))); n > 0 {
				ctx, cancel := context.WithTimeout(d.t.Context(), settleWithin)
				defer cancel()
				lines, err := a.client(ctx, d.kafka[region].addr, a.group, reset, n)
				noError(d.t, err)
				a.rows.take(lines)
			}
			return a.rows.equals(d.want)
		})
	}
}

// passed reports whether an application would get no record below some ends in a region.
func (d *groupDeployment) passed(region string, a *application, ends map[log.Partition]log.Span) (bool, string) {
	again := d.unread(region, a.group, ends)
	if len(again) == 0 {
		return true, ""
	}
	pause(d.t.Context(), time.Second)
	return false, fmt.Sprintf("it would repeat %d records, such as %s\n%s", len(again), again[0], d.readiness())
}

// catchUp runs applications in one region until they would repeat nothing in another.
func (d *groupDeployment) catchUp(in, other string, all ...*application) {
	d.t.Helper()
	for _, a := range all {
		await(d.t, settleWithin, "the offsets of "+a.group+" in "+other, func() (bool, string) {
			d.read(in, a)
			return d.passed(other, a, d.ends(other))
		})
	}
}

func (d *groupDeployment) readiness() string {
	said, _ := d.x.try(strings.TrimSpace(d.x.blocks("Check the offsets")[0]) + " --output table")
	clear(d.x.left)
	return said
}

// shows waits until `region ready` gives a group's offsets in a region a state, on all topics.
func (d *groupDeployment) shows(group, region, state string) {
	d.t.Helper()
	row := regexp.MustCompile(fmt.Sprintf(`(?m)^%s +\S+ +\S+ +%s +%s `, group, region, state))
	await(d.t, settleWithin, group+" to be "+state+" in "+region, func() (bool, string) {
		said := d.readiness()
		return len(row.FindAllString(said, -1)) == len(groupTopics), said
	})
}

// refuses waits until `region ready` fails with a warning that has a subject and a remedy.
func (d *groupDeployment) refuses(subject, remedy string) {
	d.t.Helper()
	warning := regexp.MustCompile(`(?ms)^warning: [^\n]*` + subject + `[^\n]*` + remedy + `.*is unready`)
	await(d.t, settleWithin, "a warning about the "+subject, func() (bool, string) {
		said := d.readiness()
		return warning.MatchString(said), said
	})
}

// member runs a consumer that commits what it gets, until it is stopped.
func (d *groupDeployment) member(region, group string) (stop func()) {
	c, err := kgo.NewClient(kgo.SeedBrokers(d.kafka[region].addr), kgo.ConsumerGroup(group), kgo.ConsumeTopics(groupTopics...),
		kgo.FetchIsolationLevel(kgo.ReadCommitted()), kgo.AutoCommitInterval(200*time.Millisecond), kgo.GreedyAutoCommit())
	noError(d.t, err)
	d.t.Cleanup(c.Close)
	go func() {
		for !c.PollFetches(context.Background()).IsClientClosed() {
		}
	}()
	return c.Close
}

// share runs a member of a share group until the test ends.
func (d *groupDeployment) share(region, group, topic string) {
	member, err := kgo.NewClient(kgo.SeedBrokers(d.kafka[region].addr), kgo.ShareGroup(group), kgo.ConsumeTopics(topic))
	noError(d.t, err)
	d.t.Cleanup(member.Close)
	await(d.t, settleWithin, "the share group's position", func() (bool, string) {
		ctx, cancel := context.WithTimeout(d.t.Context(), time.Second)
		defer cancel()
		member.PollFetches(ctx)
		topics, err := d.kafka[region].ShareGroups(d.t.Context())
		return len(topics[group]) > 0, fmt.Sprint(topics, err)
	})
}
