package e2e

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/internal/marks"
	"github.com/watershed-db/watershed/jepsen/s3"
)

func TestTheResidencyGuideRunsAsPrinted(t *testing.T) {
	t.Parallel()
	page := openPage(t, "reference/residency.md", "")
	for _, name := range []string{"sales.sql", "totals.sql"} {
		if text, err := os.ReadFile("../../examples/residency/" + name); err != nil || !strings.Contains(page.page, string(text)) {
			t.Errorf("the page does not print %s: %v", name, err)
		}
	}
	wants := []string{"replicated to other regions from topic sales: product, revenue as single values", `"revenue":10,`, `"revenue":5,`, `"revenue":15`}
	page.run(func(line string) bool {
		switch words := strings.Fields(strings.ReplaceAll(line, "examples/", "../../examples/")); words[1] {
		case "dev":
			startDev(t, filepath.Join(page.dir, "try"), words[4:]...)
		case "job", "query":
			await(t, settleWithin, line, func() (bool, string) {
				said := shell(t, page.dir, page.env, line+" 2>&1 || true")
				return strings.Contains(said, wants[0]), said
			})
			wants = wants[1:]
		default:
			return false
		}
		return true
	})
}

const (
	buyersJob = `name: buyers
sources: [{topic: orders, format: json, time: {field: ts, unit: ms}, key: [customer], aggregates: {n: count()}}]
window: {tumbling: 1s}
emit: {sinks: [{kafka: {topic: buyers}}]}
`
	eventsJob = `name: NAME
sources: [{topic: events, format: json, time: {field: ts, unit: ms}, key: [customer], aggregates: {n: count()}}]
window: {tumbling: 1s}
`
	inTheWest = "scope: region\nregions: [" + west + "]\n"
)

// homeDeployment has a region whose orders are marked, and another one that owns the shards.
type homeDeployment struct {
	*procedureDeployment
	abroad, home *node
	orders       int // so far; each has a second of its own
}

func newHomeDeployment(t *testing.T) *homeDeployment {
	binary(t)
	_, proxy := s3.Serve(t)
	s := &procedureDeployment{testCluster: newCluster(t, 2), place: proxy.Place("home"), kafkas: map[string]*kgo.Client{}}
	d := &homeDeployment{procedureDeployment: s, abroad: s.region(east), home: s.region(west)}
	createTopic(t, s.kafkas[west], "orders", 1)
	createTopic(t, s.kafkas[west], "buyers", 1)
	d.abroad.start()
	d.home.start()
	return d
}

func (d *homeDeployment) produce(topic, label string) {
	d.t.Helper()
	d.orders++
	value := fmt.Appendf(nil, `{"ts":%d,"customer":"%d%s"}`, 1_700_000_000_000+d.orders*1000, d.orders, marks.Mark{Label: label, Region: west})
	if err := d.kafkas[west].ProduceSync(d.t.Context(), &kgo.Record{Topic: topic, Value: value}).FirstErr(); err != nil {
		d.t.Fatal(err)
	}
}

func (d *homeDeployment) at(n *node, args ...string) result {
	d.t.Helper()
	return watershed(d.t, nil, append(args, "--endpoint", n.GRPC)...)
}

// says waits until a command succeeds, and prints a text.
func (d *homeDeployment) says(n *node, want string, args ...string) {
	d.t.Helper()
	await(d.t, settleWithin, fmt.Sprint(args, " to say ", want), func() (bool, string) {
		r := d.at(n, args...)
		return r.status == 0 && bytes.Contains(r.stdout, []byte(want)), string(r.stdout) + string(r.stderr)
	})
}

// goesOn writes an order, and waits until the sink has the windows of all earlier ones.
func (d *homeDeployment) goesOn() {
	d.t.Helper()
	d.produce("orders", "home")
	d.says(d.home, fmt.Sprintf(`"equal":%d,"missing":0,"different":0,"extra":0`, d.orders-1), "job", "repair", "buyers", "--dry-run")
}

// search returns the marks in the other region. None of them may be the home's.
func (d *homeDeployment) search() *marks.Search {
	d.t.Helper()
	s := new(marks.Search)
	if err := s.InRegion(d.t.Context(), d.abroad.Region); err != nil {
		d.t.Fatal(err)
	}
	if found := s.Abroad("home"); found != nil {
		d.t.Fatal(strings.Join(found, "\n"))
	}
	return s
}

// replaceHome loses the home region's disks, and has the other one expect a new member.
func (d *homeDeployment) replaceHome() {
	d.t.Helper()
	d.home.lose()
	d.says(d.abroad, "no other region has its part of the job", "job", "show", "buyers")
	d.says(d.abroad, `"without":["`+west, "owner", "force", "--to", east, "--all", "--yes")
	d.home.Region.Member += 10
	restart(d.abroad)
}

func TestARegionalJobIsChangedFromAbroadAndNeedsNoOtherRegion(t *testing.T) {
	t.Parallel()
	d := newHomeDeployment(t)
	d.says(d.abroad, `"regions":["`+west+`"]`, "job", "apply", writeJob(t, buyersJob+inTheWest))
	d.produce("orders", "home")
	d.goesOn()
	d.at(d.abroad, "query", "buyers").refused(t, 1, "runs only in "+west)
	d.at(d.abroad, "job", "apply", writeJob(t, buyersJob)).refused(t, 1, "a different scope")
	d.at(d.abroad, "job", "apply", writeJob(t, buyersJob+"scope: region\nregions: [mars]")).refused(t, 1, "regions include mars")
	const reader = "name: reader\nsources: [{topic: buyers, format: json, table: true, envelope: rows}]\nselect: {n: n}"
	d.at(d.abroad, "job", "apply", writeJob(t, reader)).refused(t, 1, "regional-rows")
	d.at(d.abroad, "region", "remove", west).refused(t, 1, "its part of the regional job buyers")

	changed := strings.Replace(buyersJob, "count()", "count(), last: max(ts)", 1) + inTheWest + "retention: 2s\n"
	must(t, "job", "apply", writeJob(t, changed), "--replace", "--at", "earliest", "--endpoint", d.abroad.GRPC)
	d.says(d.home, `"last":1700000001000`, "query", "buyers")
	d.search()

	d.abroad.Kill()
	d.goesOn()
	d.says(d.home, `"3~`, "query", "buyers", "--complete-to", "2023-11-14T22:13:23Z")
	d.orders += 60
	d.produce("orders", "home")
	await(t, settleWithin, "retention to remove the first window", func() (bool, string) {
		r := d.at(d.home, "query", "buyers")
		return r.status == 0 && !bytes.Contains(r.stdout, []byte(`"1~`)), string(r.stdout)
	})
}

func TestARegionalPipeAndACopiedTableRunInARegionOnceTheyNameIt(t *testing.T) {
	t.Parallel()
	d := newHomeDeployment(t)
	apply := func(regions string) {
		scope := "scope = 'region', regions = '" + regions + "'"
		for kind, text := range map[string]string{
			"pipe": "CREATE SOURCE events (customer TEXT) WITH (format = 'json');\n" +
				"CREATE SINK passed WITH (kafka.topic = 'people', " + scope + ") AS SELECT customer FROM events",
			"job": "CREATE SOURCE people (customer TEXT, PRIMARY KEY (customer)) WITH (format = 'json', envelope = 'upsert', copy = 'copied');\n" +
				"CREATE MATERIALIZED VIEW known WITH (" + scope + ") AS SELECT count(*) AS n, max(customer) AS last FROM people",
		} {
			file := filepath.Join(t.TempDir(), kind+".sql")
			noError(t, os.WriteFile(file, []byte(text), 0o600))
			must(t, kind, "apply", file, "--endpoint", d.abroad.GRPC)
		}
	}
	for _, kafka := range d.kafkas {
		createTopic(t, kafka, "people", 1)
		createTopicWith(t, kafka, "copied", 1, map[string]*string{"retention.ms": new("-1")})
	}
	d.produce("events", "home")
	noError(t, d.kafkas[east].ProduceSync(t.Context(), &kgo.Record{Topic: "events", Value: []byte(`{"customer":"amy"}`)}).FirstErr())
	apply(west)
	d.says(d.home, `"n":1,"last":"1~`, "query", "known")
	if ends, err := kadm.NewClient(d.kafkas[east]).ListEndOffsets(t.Context(), "people"); err != nil || ends["people"][0].Offset > 0 {
		t.Errorf("the pipe has run in %s: %v, %v", east, ends, err)
	}
	apply(west + ", " + east)
	d.says(d.abroad, `"n":1,"last":"amy"`, "query", "known", "--region", east)
	d.search()
}

func TestARegionalJobGoesOnInMoreShards(t *testing.T) {
	t.Parallel()
	d := newHomeDeployment(t)
	d.says(d.abroad, "buyers", "job", "apply", writeJob(t, buyersJob+inTheWest))
	d.produce("orders", "home")
	d.goesOn()
	nodes := []*node{d.abroad, d.home}
	for _, n := range nodes {
		d.says(n, "two", "savepoint", "create", "two")
	}
	d.Shards = 4
	for _, n := range nodes {
		n.Kill()
		n.Region.Member += 10
		n.More = fmt.Sprintf("checkpoints: {url: %q, alone: %t}\n", strings.Replace(d.place, "/home", "/four", 1), n == d.abroad)
	}
	for _, n := range nodes {
		must(t, "checkpoint", "restore", "two", "--split", "2", "--from", d.place, "--replace", "--config", n.config())
		n.start()
	}
	d.goesOn()
	d.search()
}

func TestTheOnlyRegionOfAJobIsLost(t *testing.T) {
	t.Parallel()
	for _, restored := range []bool{true, false} {
		t.Run(fmt.Sprint("restored=", restored), func(t *testing.T) {
			t.Parallel()
			d := newHomeDeployment(t)
			d.says(d.abroad, "buyers", "job", "apply", writeJob(t, buyersJob+inTheWest))
			d.produce("orders", "home")
			d.goesOn()
			d.says(d.home, "early", "savepoint", "create", "early")
			d.goesOn()
			if _, err := kadm.NewClient(d.kafkas[west]).DeleteRecords(t.Context(), kadm.Offsets{"orders": {0: {Topic: "orders", At: 1}}}); err != nil {
				t.Fatal(err)
			}
			d.replaceHome()
			if restored {
				must(t, "checkpoint", "restore", "early", "--config", d.home.config())
				d.home.start()
				d.goesOn()
			} else { // a repair would retract the first order's row
				d.home.Region.Added = true
				d.home.start()
				d.says(d.home, "this region has lost the state from which the sink's rows were computed", "job", "show", "buyers")
			}
			d.search()
		})
	}
}

func TestATopicThatMustStayIsNeitherReadForAGlobalJobNorMirrored(t *testing.T) {
	t.Parallel()
	d := newHomeDeployment(t)
	named := func(name string) string {
		return strings.Replace(buyersJob[:strings.Index(buyersJob, "emit")], "buyers", name, 1)
	}
	d.says(d.abroad, "running", "job", "apply", writeJob(t, named("running")), writeJob(t, strings.Replace(named("control"), "orders", "events", 1)))
	d.produce("orders", "before")
	d.says(d.abroad, "before", "query", "running")
	d.home.stop()
	d.home.More += "residency: {topics: [orders]}\n"
	d.says(d.abroad, "unasked", "job", "apply", writeJob(t, named("unasked")))
	d.produce("orders", "home")
	d.produce("events", "control")
	d.home.start()
	for _, job := range []string{"running", "unasked"} {
		d.says(d.home, "topic orders must stay in region "+west, "job", "show", job)
	}
	d.says(d.abroad, "control", "query", "control")
	d.says(d.abroad, "data of it does leave", "job", "apply", writeJob(t, buyersJob+inTheWest))
	d.says(d.home, "~mark.home", "query", "buyers")
	await(t, settleWithin, "a new global job to be refused", func() (bool, string) {
		said := string(d.at(d.abroad, "job", "validate", writeJob(t, named("new"))).stderr)
		return strings.Contains(said, "must stay in region "+west), said
	})

	file := fmt.Sprintf("deployment: rides\nregion: %s\nkafka: {brokers: %q}\norigins: [{region: %s, kafka: {brokers: %q}}]\nendpoints: [%q]\n",
		east, d.abroad.Region.Kafka, west, d.home.Region.Kafka, d.abroad.GRPC)
	mirror, err := child.Start(exec.Command(binary(t), "mirror", "--config", writeJob(t, file)))
	if err != nil {
		t.Fatal(err)
	}
	defer mirror.Kill()
	await(t, settleWithin, "the mirror to copy the control", func() (bool, string) { return d.search().Abroad("control", marks.Kafka) != nil, "" })
	if topics, err := kadm.NewClient(d.kafkas[east]).ListTopics(t.Context()); err != nil || topics.Has(west+".orders") {
		t.Errorf("the mirror has made %v: %v", topics.Names(), err)
	}
}

func TestRowsThatMustStayWaitForATargetInTheirRegion(t *testing.T) {
	t.Parallel()
	d := newHomeDeployment(t)
	lake, plain := t.TempDir(), d.home.More
	configure := func(residency, region string) {
		d.home.More = plain + fmt.Sprintf("residency: {topics: [%s]}\ntargets: {files: [{name: lake, url: %q%s}]}\n", residency, lake, region)
	}
	written := func() []string {
		names, _ := filepath.Glob(filepath.Join(lake, "buyers", "*"))
		return names
	}
	file := writeJob(t, strings.Replace(buyersJob, "kafka: {topic: buyers}", "files: {target: lake, format: jsonl, every: 1s}", 1)+inTheWest)
	configure("", "")
	restart(d.home)
	d.says(d.abroad, "not known where the target files:lake is", "job", "apply", file, writeJob(t, strings.Replace(eventsJob, "NAME", "global", 1)))
	d.says(d.abroad, "its rows go to files:lake", "job", "validate", file)
	d.says(d.home, "global", "job", "show", "global")

	configure("orders, events", ", region: "+east)
	check := watershed(t, nil, "node", "--config", d.home.config(), "--check")
	for _, want := range []string{"FAILED  residency", "buyers would stop", "global would stop"} {
		if check.status != 1 || !bytes.Contains(check.stdout, []byte(want)) {
			t.Errorf("the check ends with %d, and does not say %q:\n%s", check.status, want, check.stdout)
		}
	}

	restart(d.home)
	d.produce("orders", "home")
	d.produce("orders", "home")
	d.says(d.home, "the target files:lake is in "+east, "job", "show", "buyers")
	d.at(d.abroad, "job", "apply", file).refused(t, 1, "the target files:lake is in "+east)
	if names := written(); names != nil {
		t.Errorf("the target has %v", names)
	}
	if check := watershed(t, nil, "node", "--config", d.home.config(), "--check"); bytes.Contains(check.stdout, []byte("FAILED  residency")) {
		t.Errorf("rules that are in force fail the check:\n%s", check.stdout)
	}

	configure("orders", ", region: "+west)
	restart(d.home)
	d.says(d.abroad, "no field crosses regions", "job", "validate", file)
	await(t, settleWithin, "the rows that have waited", func() (bool, string) { return written() != nil, "" })
}

func TestOnlyChangedRulesNeedAResponseFromTheRegion(t *testing.T) {
	t.Parallel()
	d := newHomeDeployment(t)
	plain := d.home.More
	expect := func(topics, want string) {
		t.Helper()
		d.home.More = plain + "residency: {topics: [" + topics + "]}\n"
		if check := watershed(t, nil, "node", "--config", d.home.config(), "--check"); !bytes.Contains(check.stdout, []byte(want)) {
			t.Errorf("with the topics %s the check does not say %q:\n%s", topics, want, check.stdout)
		}
	}
	expect("orders", "ok      residency")
	restart(d.home)
	d.home.stop()
	expect("orders, events", "note    residency")

	l, err := net.Listen("tcp", d.home.GRPC)
	noError(t, err)
	failing := grpc.NewServer()
	go func() { _ = failing.Serve(l) }() // it fails when it is stopped
	defer failing.Stop()
	expect("orders, events", "FAILED  residency")
	expect("orders", "note    residency")
}

func TestEveryClientMustSayWhoseRowsItReads(t *testing.T) {
	t.Parallel()
	each := strings.Replace(eventsJob, "NAME", "each", 1) + "scope: region"
	western := strings.Replace(eventsJob, "NAME", "western", 1) + inTheWest
	d := startDev(t, t.TempDir(), "--nodes", "1", "--shards", "1", "--partitions", "1", "--job", writeJob(t, each), "--job", writeJob(t, western))
	for _, region := range d.regions() {
		must(t, "produce", region+"/events", writeJob(t, `{"ts":1700000000000,"customer":"of-`+region+`"}`), "--data", d.dir)
	}
	both := d.Regions[east].GRPC[0] + "," + d.Regions[west].GRPC[0]
	reads := func(region string, args ...string) {
		t.Helper()
		await(t, settleWithin, fmt.Sprint(args, " to read in ", region), func() (bool, string) {
			r := watershed(t, nil, append(args, "--endpoint", both)...)
			return bytes.Contains(r.stdout, []byte("of-"+region)), string(r.stdout) + string(r.stderr)
		})
	}
	reads(west, "query", "each", "--region", west)
	reads(west, "query", "western")
	reads(west, "sql", "SELECT * FROM each", "--region", west)
	reads(west, "sql", "SELECT * FROM western")
	for _, args := range [][]string{{"query", "each"}, {"watch", "each"}, {"sql", "SELECT * FROM each"}} {
		watershed(t, nil, append(args, "--endpoint", both)...).refused(t, 1, "name the region")
	}

	get := func(path, lastEvent string) (status int, region string) {
		request, err := http.NewRequestWithContext(t.Context(), http.MethodHead, "http://"+d.Regions[east].HTTP[0]+"/v1/jobs/each/"+path, nil)
		noError(t, err)
		request.Header.Set("Last-Event-ID", lastEvent)
		response, err := http.DefaultClient.Do(request)
		noError(t, err)
		defer response.Body.Close()
		return response.StatusCode, response.Header.Get("Watershed-Region")
	}
	for _, c := range [][3]string{{"rows", "", ""}, {"rows?region=" + east, "", east}, {"rows?region=" + west, "", ""}, {"watch", east, east}, {"watch", west, ""}} {
		if status, region := get(c[0], c[1]); region != c[2] || (status == http.StatusOK) != (region != "") {
			t.Errorf("%q: status %d from %q", c, status, region)
		}
	}

	for options, want := range map[string]string{"": "", "?options=-cregion%3D" + west: "of-" + west} {
		config, err := pgconn.ParseConfig("postgres://ana@" + d.Regions[east].SQL[0] + "," + d.Regions[west].SQL[0] + "/shop" + options)
		noError(t, err)
		conn, err := pgconn.ConnectConfig(t.Context(), config)
		noError(t, err)
		var rows strings.Builder
		_, err = conn.CopyTo(t.Context(), &rows, "COPY each (customer) TO STDOUT")
		if got := strings.TrimSpace(rows.String()); got != want || (err != nil) != (want == "") {
			t.Errorf("SQL with %q gives %q: %v", options, got, err)
		}
		conn.Close(t.Context())
	}

	must(t, "dev", "kill", nodeName(west, 0), "--data", d.dir)
	for _, args := range [][]string{{"query", "each"}, {"watch", "each"}, {"sql", "SELECT * FROM each"}} {
		watershed(t, nil, append(args, "--endpoint", both, "--region", west, "--timeout", "1s")...).refused(t, 1, "no node responded in time")
	}
}
