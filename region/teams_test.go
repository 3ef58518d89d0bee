package region

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/encoding/protojson"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"
	"google.golang.org/protobuf/types/dynamicpb"

	"github.com/watershed-db/watershed/internal/secure"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
)

const teamsFile = `teams:
  - name: payroll
    groups: [payroll]
    grants:
      - {role: editor, jobs: [payroll*], tables: [payroll*], topics: [payroll*], targets: ["postgres:main/payroll*"]}
      - {role: reader, topics: [events]}
  - name: adverts
    groups: [adverts]
    grants:
      - {role: editor, jobs: [adverts*], tables: [adverts*], topics: [adverts*]}
      - {role: reader, topics: [events]}
  - {name: oncall, grants: [{role: operator, deployment: true}]}
  - {name: boards, grants: [{role: reader, jobs: [payroll]}], limits: {watchers: 1}}
  - {name: admins, role: operator}
`

// tenants is a deployment in which payroll and adverts each have a job with a row, a pipe and a table.
type tenants struct {
	*issuer
	regions []*cluster
	folders map[string]string // by team
	conns   map[string]*grpc.ClientConn
}

func jobOf(team string) string { return strings.Replace(toyJob, "toy", team, 1) }

func pipeOf(name, from, to string) string {
	return fmt.Sprintf("{name: %s-pipe, copy: true, from: {topic: %s}, to: {topic: %s.out}}", name, from, to)
}

func newTenants(t *testing.T, adjust func(*Options), regions ...string) *tenants {
	d := &tenants{issuer: newIssuer(t, secure.Require), folders: map[string]string{}, conns: map[string]*grpc.ClientConn{}}
	d.must(secure.WriteFile(d.tokens(), []byte(teamsFile)))
	for _, team := range []string{"payroll", "adverts", "oncall", "boards", "admins"} {
		d.folders[team] = d.token(team+"-ci", "", team)
	}
	d.regions = newClustersWith(t, 1, 1, func(o *Options) {
		d.adjust(o)
		o.Config.Listen.SQL = "127.0.0.1:0"
		if adjust != nil {
			adjust(o)
		}
	}, regions...)
	c := d.regions[0]
	c.conns.Secure(c.config.Deployment, "a", c.nodes[0].node.env.Guard.DialOptions)
	for team, folder := range d.folders {
		d.conns[team] = d.dial(folder, c.config.Nodes[0].GRPC)
	}
	for _, team := range []string{"payroll", "adverts"} {
		for _, service := range []string{"Job", "Pipe", "Table"} {
			method := "/watershed.v1." + service + "Service/Apply"
			d.await(team, method, requestAbout(method, team), team)
		}
		c.feed(c.apply(0, jobOf(team)).Job.Generation, 0).send(0, 500, team+"-secret")
	}
	return d
}

func methodNamed(method string) protoreflect.MethodDescriptor {
	d, _ := protoregistry.GlobalFiles.FindDescriptorByName(protoreflect.FullName(strings.ReplaceAll(method[1:], "/", ".")))
	return d.(protoreflect.MethodDescriptor)
}

// requestAbout returns a request whose every field for a name or a file is about a team's job, pipe or table.
func requestAbout(method, team string) proto.Message {
	name, file := team, jobOf(team)
	switch {
	case strings.Contains(method, "PipeService"):
		name, file = team+"-pipe", pipeOf(team, team, team)
	case strings.Contains(method, "TableService"):
		file = "{type: counter, name: " + team + "}"
	case strings.HasSuffix(method, "/ReadSource"): // it needs a grant only on the topic
		file = strings.Replace(file, "topic: events", "topic: "+team, 1)
	}
	in := dynamicpb.NewMessage(methodNamed(method).Input())
	selection := &watershedv1.Selection{Job: name}
	for field, value := range map[protoreflect.Name]any{"name": name, "table": name, "file": []byte(file), "dry_run": true, "selection": selection.ProtoReflect()} {
		if f := in.Descriptor().Fields().ByName(field); f != nil {
			in.Set(f, protoreflect.ValueOf(value))
		}
	}
	return in
}

// call returns all that a method says, or the beginning of a watch.
func (d *tenants) call(team, method string, in proto.Message) (said string, _ codes.Code) {
	ctx, cancel := context.WithTimeout(d.t.Context(), patience)
	defer cancel()
	stream, err := d.conns[team].NewStream(ctx, &grpc.StreamDesc{ServerStreams: true}, method, grpc.WaitForReady(true))
	if err == nil {
		_ = stream.SendMsg(in) // the answer tells
	}
	for err == nil && (said == "" || !strings.HasSuffix(method, "/Watch")) {
		out := dynamicpb.NewMessage(methodNamed(method).Output())
		err = stream.RecvMsg(out)
		said += out.String() + "\n"
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return said + status.Convert(err).Message(), status.Code(err)
}

// await calls a method until it succeeds with a text in its answer.
func (d *tenants) await(team, method string, in proto.Message, want string) {
	d.t.Helper()
	until(d.t, team+" calls "+method, func(context.Context) error {
		if said, code := d.call(team, method, in); code != codes.OK || !strings.Contains(said, want) {
			return fmt.Errorf("%v, %s; want %q", code, said, want)
		}
		return nil
	})
}

func (d *tenants) denies(team, method string, in proto.Message, want string) {
	d.t.Helper()
	if said, code := d.call(team, method, in); code != codes.PermissionDenied || !strings.Contains(said, want) {
		d.t.Errorf("%s calls %s with %v: %v, %s; want a refusal with %q", team, method, in, code, said, want)
	}
}

func (d *tenants) publicMethods() []string {
	return slices.DeleteFunc(d.regions[0].nodes[0].node.server.Methods(), func(m string) bool { return !strings.HasPrefix(m, "/watershed.v1.") })
}

const overviewMethod = watershedv1.OverviewService_Overview_FullMethodName

// sharedMethods are those that answer every team, and say whether the answer names what it has.
var sharedMethods = map[string]bool{
	"JobService/List": true, "PipeService/List": true, "TableService/List": true, "ClusterService/Sources": true, "LifecycleService/Defaults": true,
	"OverviewService/Overview": true, "OverviewService/Events": true, "OverviewService/Caller": true, "TableService/Validate": true,
	"OverviewService/Costs": true, "OverviewService/Queries": false, "OverviewService/Figures": false, "OverviewService/Readiness": false,
	"ClusterService/Topology": false, "ClusterService/Ownership": false, "ClusterService/Conflicts": false, "CatalogService/List": true,
}

func TestEveryMethodAndRouteKeepsTwoTeamsApart(t *testing.T) {
	t.Parallel()
	d := newTenants(t, nil, "a")
	c := d.regions[0]
	d.await("admins", overviewMethod, &watershedv1.OverviewRequest{}, "apply table adverts")
	routes := servedRoutes(t, c.nodes[0].node, c.curl(0).with(bearer, d.folders["admins"]))
	for _, teams := range [][2]string{{"payroll", "adverts"}, {"adverts", "payroll"}} {
		own, other := teams[0], teams[1]
		web := c.curl(0).with(bearer, d.folders[own])
		d.checkPages(web, own, other)
		d.checkSQL(own, other)
		for _, method := range d.publicMethods() {
			if _, shared := sharedMethods[strings.TrimPrefix(method, "/watershed.v1.")]; shared {
				d.checkShared(web, method, own, other)
			}
		}
	}
	// From here on a team's events name the other's token, which has tried to change its things.
	for own, other := range map[string]string{"payroll": "adverts", "adverts": "payroll"} {
		web := c.curl(0).with(bearer, d.folders[own])
		for _, method := range d.publicMethods() {
			if _, shared := sharedMethods[strings.TrimPrefix(method, "/watershed.v1.")]; !shared {
				d.checkNamed(web, method, own, other)
			}
		}
		for line := range routes {
			about := func(team string) int {
				answer := web.open(strings.NewReplacer("{job}", team, "{table}", team, "{key}", "k").Replace(line), `{"increment": 1}`)
				defer answer.Body.Close()
				return answer.StatusCode
			}
			if strings.Contains(line, " /v1/") && line != "GET /v1/openapi.json" && (about(other) != 403 || about(own) == 403) {
				t.Errorf("%s: %s is %d for the other team's, and %d for its own", own, line, about(other), about(own))
			}
		}
		web.expect("403 ", "POST /console/do/pause?name="+other, "")
	}
}

func (d *tenants) checkShared(web curl, method, own, other string) {
	in := requestAbout(method, own)
	want := ""
	if sharedMethods[strings.TrimPrefix(method, "/watershed.v1.")] {
		want = own
	}
	d.await(own, method, in, want)
	said, _ := d.call(own, method, in)
	if said += web.expect("200 ", "POST "+method, protojson.Format(in)); strings.Contains(said, other) {
		d.t.Errorf("%s tells %s of %s: %s", method, own, other, said)
	}
}

func (d *tenants) checkNamed(web curl, method, own, other string) {
	in := requestAbout(method, other)
	d.denies(own, method, in, "has no grant")
	if code := web.open("POST "+method, protojson.Format(in)).StatusCode; code != 403 {
		d.t.Errorf("%s posts to %s: %d", own, method, code)
	}
	if strings.Contains(method, "ClusterService") || strings.HasSuffix(method, "/SetDefaults") {
		return
	}
	name := own
	if strings.HasSuffix(method, "/Delete") || strings.HasSuffix(method, "/Drop") {
		name += "-spare"
	}
	if said, code := d.call(own, method, requestAbout(method, name)); code == codes.PermissionDenied || strings.Contains(said, other) {
		d.t.Errorf("%s calls %s about its own: %v, %s", own, method, code, said)
	}
}

func (d *tenants) checkPages(web curl, own, other string) {
	for _, page := range []string{"", "jobs", "jobs/" + own, "sql", "shards", "shards/0", "nodes", "decisions", "events", "queries"} {
		if got := web.expect("200 ", "GET /console/"+page, "", "Accept: text/html"); strings.Contains(got, other) || strings.Contains(got, "nogrant") {
			d.t.Errorf("%s opens %q: %s", own, page, got)
		}
	}
	for _, page := range []string{"/console/jobs/" + other, "/console/sql?job=" + other, "/console/do/flip", "/metrics", "/debug/pprof/"} {
		web.expect("403 ", "GET "+page, "")
	}
	for _, team := range []string{own, other} {
		got := web.send("POST /console/sql", "text=SELECT+k+FROM+"+team, "Content-Type: application/x-www-form-urlencoded")
		if strings.Contains(got, "-secret") != (team == own) {
			d.t.Errorf("%s selects from %s in the console: %s", own, team, got)
		}
	}
}

func (d *tenants) connectSQL(team string) *pgx.Conn {
	token, err := os.ReadFile(filepath.Join(d.folders[team], secure.TokenFile))
	d.must(err)
	conn, err := pgx.Connect(d.t.Context(), fmt.Sprintf("postgres://%s@%s/any?sslmode=require", url.UserPassword("typed", string(token)), d.regions[0].nodes[0].node.sql.Addr()))
	d.must(err)
	d.t.Cleanup(func() { conn.Close(context.Background()) })
	return conn
}

func (d *tenants) checkSQL(own, other string) {
	conn := d.connectSQL(own)
	var user, key string
	if err := conn.QueryRow(d.t.Context(), "SELECT current_user, k FROM "+own).Scan(&user, &key); err != nil || user != own+"-ci" || key != own+"-secret" {
		d.t.Errorf("%s is %q, and reads %q: %v", own, user, key, err)
	}
	if err := conn.QueryRow(d.t.Context(), "SELECT k FROM "+other).Scan(&key); !strings.Contains(fmt.Sprint(err), "42P01") {
		d.t.Errorf("%s selects from %s: %q, %v", own, other, key, err)
	}
}

func TestAJobNeedsGrantsOnAllThatItReadsAndWrites(t *testing.T) {
	t.Parallel()
	d := newTenants(t, nil, "a")
	const replay = watershedv1.LifecycleService_Replay_FullMethodName
	own := jobOf("payroll")
	for _, x := range [][2]string{
		{jobOf("adverts"), `on the job "adverts"`},
		{strings.Replace(own, "events", "adverts", 1), `reader on the topic "adverts"`},
		{strings.Replace(own, "events", "b.adverts", 1), `reader on the topic "b.adverts"`},
		{own + "emit: {sinks: [{kafka: {topic: adverts}}]}", `writer on the topic "adverts"`},
		{own + "emit: {sinks: [{kafka: {topic: payroll, form: append, format: avro, columns: {n: int}, subject: adverts-value}}]}", `writer on the topic "adverts"`},
		{own + "side_outputs: {late: {topic: adverts}}", `writer on the topic "adverts"`},
		{own + "emit: {sinks: [{postgres: {target: main, table: adverts}}]}", `writer on the target "postgres:main/adverts"`},
		{own + "emit: {sinks: [{postgres: {dsn: 'env:HOME', table: payroll}}]}", `on the target "postgres:env:HOME/payroll"`},
		{own + "emit: {sinks: [{files: {target: lake}}]}", `on the target "files:lake/payroll"`},
	} {
		file, want := []byte(x[0]), x[1]
		d.denies("payroll", watershedv1.JobService_Validate_FullMethodName, &watershedv1.ValidateJobRequest{File: file}, want)
		d.denies("payroll", watershedv1.JobService_Apply_FullMethodName, &watershedv1.ApplyJobRequest{File: file}, want)
		d.denies("payroll", replay, &watershedv1.ReplayRequest{File: file}, want)
	}
	for _, file := range []string{pipeOf("payroll", "adverts", "payroll"), pipeOf("payroll", "payroll", "adverts")} {
		d.denies("payroll", watershedv1.PipeService_Apply_FullMethodName, &watershedv1.ApplyJobRequest{File: []byte(file)}, `topic "adverts`)
	}
	const script = `CREATE SOURCE events (k TEXT) WITH (format = 'json'); CREATE SOURCE adverts (k TEXT) WITH (format = 'json');
		CREATE MATERIALIZED VIEW payroll_first AS SELECT k, count(*) AS n FROM events GROUP BY k;
		CREATE MATERIALIZED VIEW payroll_second AS SELECT k, count(*) AS n FROM adverts GROUP BY k`
	d.denies("payroll", watershedv1.JobService_Apply_FullMethodName, &watershedv1.ApplyJobRequest{FileName: "two.sql", File: []byte(script)},
		`nothing was applied: payroll-ci has no grant of the role reader on the topic "adverts"`)
	granted := own + "emit: {sinks: [{postgres: {target: main, table: payroll_totals}}]}"
	d.await("payroll", watershedv1.JobService_Validate_FullMethodName, &watershedv1.ValidateJobRequest{File: []byte(granted)}, "payroll")

	// A generation belongs to its job, whatever it is called.
	const scan = watershedv1.StateService_Scan_FullMethodName
	misnamed := &watershedv1.ReplayRequest{Name: "payroll", As: "adverts-next"}
	d.denies("payroll", replay, misnamed, `job "adverts-next"`)
	d.await("admins", replay, misnamed, "adverts-next")
	d.denies("adverts", scan, requestAbout(scan, "adverts-next"), "has no grant")
	d.denies("adverts", scan, requestAbout(scan, "adverts_next"), "has no grant")
	d.await("boards", scan, requestAbout(scan, "adverts_next"), "columns")
	d.denies("boards", replay, requestAbout(replay, "payroll"), "needs the role editor")
}

func TestATeamsJobsAreListedBehindPagesOfOthers(t *testing.T) {
	t.Parallel()
	d := newTenants(t, nil, "a")
	for _, name := range []string{"adverts-1", "adverts-2"} {
		d.regions[0].apply(0, jobOf(name)+"# "+strings.Repeat("x", 600<<10))
	}
	page, err := watershedv1.NewJobServiceClient(d.conns["payroll"]).List(t.Context(), &watershedv1.ListJobsRequest{After: new("")})
	if err != nil || len(page.GetJobs()) != 1 || page.GetMore() {
		t.Errorf("%d jobs, more: %t, %v", len(page.GetJobs()), page.GetMore(), err)
	}
}

func TestWhoeverIsOnCallFlipsAndReadsNoRow(t *testing.T) {
	t.Parallel()
	d := newTenants(t, nil, "a", "b")
	d.await("oncall", overviewMethod, &watershedv1.OverviewRequest{}, "payroll")
	d.await("oncall", watershedv1.ClusterService_Flip_FullMethodName, &watershedv1.FlipRequest{To: "b"}, "epoch")
	d.awaitLines(1, "audit", "who=oncall-ci", "teams=oncall", "ClusterService/Flip", "outcome=OK")
	for _, method := range d.publicMethods() {
		row := access.Methods[method]
		in := requestAbout(method, "payroll") // a replay's has a file
		if row.On != access.Deployment && row.On != access.Shared && row.OrDeployment == "" ||
			strings.HasSuffix(method, "/Delete") || strings.HasSuffix(method, "/Replay") {
			d.denies("oncall", method, in, "has no grant")
		}
	}
	if said, code := d.call("oncall", watershedv1.JobService_Show_FullMethodName, &watershedv1.ShowJobRequest{Name: "payroll"}); code != codes.OK || strings.Contains(said, "aggregates") {
		t.Errorf("on-call shows a job: %v, %s", code, said)
	}
	d.denies("oncall", watershedv1.LifecycleService_Replay_FullMethodName, &watershedv1.ReplayRequest{Name: "payroll", As: "adverts-next"}, "has no grant")
	d.denies("oncall", watershedv1.ClusterService_ReplayConflict_FullMethodName, &watershedv1.ReplayConflictRequest{Payload: []byte("any write")}, "requires a deployment-wide role")
	if said, _ := d.call("oncall", watershedv1.JobService_List_FullMethodName, &watershedv1.ListJobsRequest{}); strings.Contains(said, "payroll") {
		t.Errorf("a program that expects files gets %s", said)
	}
	web := d.regions[0].curl(0).with(bearer, d.folders["oncall"])
	web.expect("200 ", "GET /console/do/flip", "")
	web.expect("200 ", "GET /metrics", "")
	web.expect("403 ", "GET /debug/pprof/heap", "")
}

func TestReadsAreLimitedCountedAndEndWithTheirGrant(t *testing.T) {
	t.Parallel()
	d := newTenants(t, nil, "a")
	const watch = watershedv1.StateService_Watch_FullMethodName
	in := &watershedv1.WatchRequest{Selection: &watershedv1.Selection{Job: "payroll"}}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	first, err := watershedv1.NewStateServiceClient(d.conns["boards"]).Watch(ctx, in)
	d.must(err)
	_, err = first.Recv()
	d.must(err)
	if said, code := d.call("boards", watch, in); code != codes.ResourceExhausted || !strings.Contains(said, "boards-ci is at its team's limit of watchers") {
		t.Errorf("a second watch: %v, %s", code, said)
	}
	d.await("payroll", watch, in, "columns")
	reads, _ := sum(t, d.regions, "watershed_job_reads_total", "job_name=payroll")
	bytes, _ := sum(t, d.regions, "watershed_job_read_bytes_total", "job_name=payroll")
	ends, _ := sum(t, d.regions, "watershed_token_expiry_timestamp_seconds", "name=boards-ci")
	if reads != 2 || bytes == 0 || ends < float64(time.Now().Unix()) {
		t.Errorf("%v reads of %v bytes, by a token that ends at %v", reads, bytes, ends)
	}
	file, err := os.ReadFile(d.tokens())
	d.must(err)
	d.must(secure.WriteFile(d.tokens(), []byte(strings.Replace(string(file), "jobs: [payroll]", "jobs: [adverts]", 1))))
	for err == nil {
		_, err = first.Recv()
	}
	d.must(ctx.Err())
	d.await("boards", watch, requestAbout(watch, "adverts"), "columns")
	d.denies("boards", watershedv1.StateService_Get_FullMethodName, &watershedv1.GetRequest{Selection: in.Selection}, "has no grant")
}

func TestARevocationReachesOtherRegionsOrTheOverviewSaysWhereNot(t *testing.T) {
	t.Parallel()
	stale := filepath.Join(t.TempDir(), "tokens.yaml")
	d := newTenants(t, func(o *Options) {
		if o.Config.Region == "b" {
			_ = os.Link(o.Config.Access.Tokens, stale) // only at the first start; edits replace the other file
			o.Config.Access.Tokens = stale
		}
	}, "a", "b")
	a, b := d.regions[0], d.regions[1]
	refusedInB := func(context.Context) error {
		if got := b.curl(0).with(bearer, d.folders["payroll"]).send("GET /v1/openapi.json", ""); !strings.Contains(got, "payroll-ciwasrevoked") {
			return fmt.Errorf("%.100s", got)
		}
		return nil
	}
	b.stop(0)
	_, err := access.RemoveTokens(d.tokens(), func(t config.Token) bool { return t.Name == "payroll-ci" })
	d.must(err)
	d.await("admins", overviewMethod, &watershedv1.OverviewRequest{}, "A revocation is not known to have reached region b")

	b.start(0, Listeners{})
	until(t, "the revocation to arrive", refusedInB)
	until(t, "the overview to say that only the files differ", func(context.Context) error {
		said, _ := d.call("admins", overviewMethod, &watershedv1.OverviewRequest{})
		if strings.Contains(said, "revocation") || !strings.Contains(said, "in force at region b") {
			return errors.New(said)
		}
		return nil
	})

	a.stop(0)
	b.stop(0)
	b.start(0, Listeners{})
	d.must(refusedInB(t.Context()))
}

func TestASetDoesNotTellTheSessionOfAnotherTeamsWrites(t *testing.T) {
	t.Parallel()
	d := newTenants(t, nil, "a")
	c := d.regions[0]
	sessions := map[uint64]bool{}
	for _, team := range []string{"payroll", "adverts"} {
		table := c.table(0, "{type: set, name: "+team+"-set}").GetName()
		c.curl(0).with(bearer, d.folders[team]).expect("200 ", "POST /v1/tables/"+table+"/k", `{"add": "x"}`)
		got, err := watershedv1.NewStateServiceClient(d.conns[team]).GetValue(t.Context(), &watershedv1.GetValueRequest{Table: table, Key: textOf("k"), Element: []byte("x")})
		d.must(err)
		sessions[got.GetObserved()[0].GetSession().GetNonce()] = true
	}
	if len(sessions) != 2 {
		t.Error("both have written under one session")
	}
}

func TestAViewOnADeployedOneNeedsGrantsOnThatJobAndItsTopics(t *testing.T) {
	t.Parallel()
	d := newTenants(t, nil, "a")
	const apply, validate = watershedv1.JobService_Apply_FullMethodName, watershedv1.JobService_Validate_FullMethodName
	const source = "CREATE SOURCE events (k TEXT) WITH (format = 'json');"
	const upstream = "CREATE MATERIALIZED VIEW payroll_counts AS SELECT k, count(*) AS n FROM events GROUP BY k;"
	reader := func(team string) string {
		return "CREATE MATERIALIZED VIEW " + team + "_most AS SELECT max(n) AS n FROM payroll_counts"
	}
	applying := func(text string) proto.Message {
		return &watershedv1.ApplyJobRequest{FileName: "v.sql", File: []byte(text)}
	}
	d.await("payroll", apply, applying(source+upstream), "payroll-counts")
	d.await("payroll", apply, applying(reader("payroll")), "copy_of")

	// Neither its name nor its text gives another team that job's SQL or state, although the team may read the topic.
	d.denies("adverts", apply, applying(reader("adverts")), `job "payroll-counts"`)
	imported := "-- watershed import: line 1 of a.sql\n" + source + upstream + "\n-- watershed file: line 1 of v.sql\n" + reader("adverts")
	d.denies("adverts", validate, &watershedv1.ValidateJobRequest{FileName: "v.sql", File: []byte(imported)}, "needs the role reader on that job")

	show := &watershedv1.ShowJobRequest{Name: "payroll-counts"}
	d.await("admins", apply, applying(reader("adverts")), "copy_of")
	d.await("admins", watershedv1.JobService_Show_FullMethodName, show, "adverts-most")
	if said, _ := d.call("payroll", watershedv1.JobService_Show_FullMethodName, show); strings.Contains(said, "adverts") || !strings.Contains(said, "payroll-most") {
		t.Errorf("payroll sees these readers: %s", said)
	}
}
