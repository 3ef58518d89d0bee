package region

import (
	"bufio"
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"connectrpc.com/connect"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/secure"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
)

// curl calls the HTTP port of a node, with a new connection for each request.
type curl struct {
	t       *testing.T
	base    string
	client  *http.Client
	headers []string // such as "Name: value"
}

func (c *cluster) curl(i int) curl {
	transport := &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}
	return curl{t: c.t, base: "http://" + c.config.Nodes[i].HTTP, client: &http.Client{Transport: transport}}
}

// with returns a caller that uses TLS, and sends a header that ends with the token of a folder, if that is given.
func (c curl) with(header, folder string) curl {
	c.base = strings.Replace(c.base, "http:", "https:", 1)
	if folder != "" {
		token, err := os.ReadFile(filepath.Join(folder, secure.TokenFile))
		if err != nil {
			c.t.Fatal(err)
		}
		c.headers = []string{header + string(token)}
	}
	return c
}

const bearer = "Authorization: Bearer "

// open sends "METHOD PATH", and returns when the answer begins.
func (c curl) open(line, body string, headers ...string) *http.Response {
	c.t.Helper()
	method, path, _ := strings.Cut(line, " ")
	r, err := http.NewRequestWithContext(c.t.Context(), method, c.base+path, strings.NewReader(body))
	if err != nil {
		c.t.Fatal(err)
	}
	for _, h := range slices.Concat([]string{"Content-Type: application/json"}, c.headers, headers) {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
	}
	answer, err := c.client.Do(r)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { answer.Body.Close() })
	return answer
}

// send returns the status and the body of an answer, without white space.
func (c curl) send(line, body string, headers ...string) string {
	c.t.Helper()
	answer := c.open(line, body, headers...)
	text, err := io.ReadAll(answer.Body)
	if err != nil {
		c.t.Fatalf("%s: %v after %s", line, err, text)
	}
	return fmt.Sprint(answer.StatusCode, " ", strings.Join(strings.Fields(string(text)), ""))
}

// expect sends a request until the node is able to answer. The answer has to begin with want.
func (c curl) expect(want, line, body string, headers ...string) (got string) {
	c.t.Helper()
	until(c.t, line, func(context.Context) error {
		if got = c.send(line, body, headers...); strings.HasPrefix(got, "503 ") || strings.HasPrefix(got, "504 ") {
			return errors.New(got)
		}
		return nil
	})
	if !strings.HasPrefix(got, want) {
		c.t.Errorf("%s %s: %s, want %s", line, body, got, want)
	}
	return got
}

// awaitLine reads a stream up to a line that has a text.
func awaitLine(t *testing.T, stream *bufio.Reader, text string) {
	t.Helper()
	for said := ""; !strings.Contains(said, text); {
		line, err := stream.ReadString('\n')
		if said += line; err != nil && !strings.Contains(said, text) {
			t.Fatalf("%v before %q, after\n%s", err, text, said)
		}
	}
}

func TestTheHTTPPortServesNoAPIUnlessItIsToldTo(t *testing.T) {
	t.Parallel()
	off := newClustersWith(t, 1, 1, func(o *Options) { o.Config.HTTP = config.HTTP{} }, "a")[0].curl(0)
	for _, line := range []string{"POST /watershed.v1.JobService/List", "PUT /v1/tables/t/k"} {
		off.expect("404 ThisnodeservesneithertheconsolenortheAPI", line, "{}")
	}
	off.expect("404 ", "POST /login", "")
	if got := off.expect("200 watershednode", "GET /", "", "Accept: text/html"); !strings.Contains(got, "api:true") {
		t.Errorf("a browser is not told how to get the console: %s", got)
	}
	if on := newCluster(t, 1, 1).curl(0); on.send("GET /", "") != off.send("GET /", "") {
		t.Errorf("the first page has changed: %s", on.send("GET /", ""))
	}
}

// servedRoutes returns the role of each route in a node's OpenAPI file, which must have exactly the public methods that the node serves.
func servedRoutes(t *testing.T, n *Node, operator curl) map[string]secure.Role {
	var file struct{ Paths map[string]map[string]any }
	if err := json.NewDecoder(operator.open("GET /v1/openapi.json", "").Body).Decode(&file); err != nil {
		t.Fatal(err)
	}
	roles := map[string]secure.Role{}
	for _, method := range n.server.Methods() {
		if strings.HasPrefix(method, "/watershed.v1.") {
			roles["POST "+method] = access.Methods[method].Least
		} else {
			operator.expect("40", "POST "+method, "{}")
		}
	}
	for path, verbs := range file.Paths {
		for verb := range verbs {
			if line := strings.ToUpper(verb) + " " + path; strings.HasPrefix(path, "/v1/") {
				roles[line] = map[bool]secure.Role{true: secure.Reader, false: secure.Writer}[verb == "get"]
			} else if roles[line] == "" {
				t.Errorf("%s is described and not served", line)
			}
		}
	}
	for line := range roles {
		if verb, path, _ := strings.Cut(line, " "); file.Paths[path][strings.ToLower(verb)] == nil {
			t.Errorf("%s is served and not described", line)
		}
	}
	roles["GET /v1/openapi.json"] = secure.Monitor
	return roles
}

func TestEveryHTTPRouteAdmitsOnlyItsRoles(t *testing.T) {
	t.Parallel()
	s := newIssuer(t, secure.Require)
	roles := []secure.Role{"monitor", "reader", "writer", "editor", "operator"}
	folders, cookies := map[secure.Role]string{}, map[secure.Role]string{}
	for _, role := range roles {
		folders[role], cookies[role] = s.token("token-"+string(role), role), s.token("cookie-"+string(role), role)
	}
	c := newClustersWith(t, 1, 1, s.adjust, "a")[0]
	operator := c.curl(0).with(bearer, folders[secure.Operator])
	operator.expect("200 ", "POST /watershed.v1.JobService/List", "")
	type caller struct {
		curl
		name string // in audit lines
		role secure.Role
	}
	callers := []caller{
		{curl: c.curl(0)}, {curl: c.curl(0).with("", "")},
		{curl: curl{t, c.curl(0).base, operator.client, operator.headers}}, // a token in plain text
		{curl: curl{t, operator.base, operator.client, []string{bearer + "wst_guessed"}}},
	}
	for _, role := range roles {
		byCertificate := c.curl(0).with("", "")
		dir := s.certificate(secure.Name{Deployment: "test", Region: secure.NoRegion, Role: role, Name: "certified"})
		pair, err := tls.LoadX509KeyPair(dir+"/tls.crt", dir+"/tls.key")
		s.must(err)
		byCertificate.client.Transport.(*http.Transport).TLSClientConfig.Certificates = []tls.Certificate{pair}
		callers = append(callers, caller{byCertificate, string(role) + "/certified", role},
			caller{c.curl(0).with(bearer, folders[role]), "who=token-" + string(role), role},
			caller{c.curl(0).with("Cookie: __Host-watershed-token=", cookies[role]), "who=cookie-" + string(role), role})
	}
	check := func(x caller, line string, least secure.Role) error {
		body := ""
		if strings.HasPrefix(line, "POST /v1/") {
			body = `{"increment": 1}`
		}
		got := x.send(strings.NewReplacer("{", "", "}", "").Replace(line), body)
		may := slices.Index(roles, x.role) >= slices.Index(roles, least)
		refusal := map[bool]string{true: `401 {"code":"unauthenticated"`, false: `403 {"code":"permission_denied"`}[x.role == ""]
		answered := strings.HasPrefix(got, "200 {") || strings.Contains(got, ` {"code":`) && !slices.Contains([]string{"401", "403", "501"}, got[:3])
		if may && !answered || !may && !strings.HasPrefix(got, refusal) {
			return fmt.Errorf("%q %s: %s: %.200s", x.name, x.role, line, got)
		}
		lines := s.logged("audit:", cmp.Or(x.name, "who=unknown"), "from=127.", "method="+strings.TrimPrefix(line, "POST /watershed.v1.")+" ")
		if audited := may && least.Includes(secure.Editor); audited != (lines == 1) {
			return fmt.Errorf("%q %s: %s: %d audit lines", x.name, x.role, line, lines)
		}
		return nil
	}
	var calls errgroup.Group // a node waits a moment before it says that a job or table does not exist
	calls.SetLimit(32)
	for line, least := range servedRoutes(t, c.nodes[0].node, operator) {
		for _, x := range callers {
			calls.Go(func() error { return check(x, line, least) })
		}
	}
	s.must(calls.Wait())
	callers[len(callers)-1].expect("401 ", "GET /metrics", "") // the cookie is for the API and the console
}

func TestRowsAreReadAndWatchedOverHTTPUntilTheNodeStops(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, 2)
	generation, web := c.apply(0, toyJob).Job.Generation, c.curl(0)
	f := c.feed(generation, 0)
	c.feed(generation, 1).send(0, 1500, "z")
	f.send(0, 500, "x", "a=b&c", "a=b&c")
	f.send(0, 1500, "x")
	const row = `{"window_start":"1970-01-01T00:00:00Z","window_end":"1970-01-01T00:00:01Z","key":{"k":"x"},"n":1,"s":2,"revision":1,"complete":true`
	web.expect(`200 {"rows":[`+row+`,"shard":`, "GET /v1/jobs/toy/rows?key=k=x&closed=true", "")
	web.expect("200 "+row+"}", "GET /v1/jobs/toy/rows?key=k=x&output=jsonl&limit=1", "")
	web.expect("200 window_start,window_end,rank,k,n,s,revision,complete1970-01-01T00:00:00Z,1970-01-01T00:00:01Z,1,a=b&c,2",
		"GET /v1/jobs/toy/rows?top=1&by=n&output=csv", "")
	web.expect(`404 {"code":"not_found"`, "GET /v1/jobs/none/rows", "")
	web.expect(`404 {"code":"not_found"`, "GET /v1/jobs/none/watch", "")
	web.expect("200 ", "HEAD /v1/jobs/toy/watch", "")
	web.expect(`200 {"result":{"columns":{"key":["k"]`, "POST /watershed.v1.StateService/Scan", `{"selection": {"job": "toy", "omitPoints": true}}`)

	watch := &watershedv1.WatchRequest{Selection: &watershedv1.Selection{Job: "toy"}}
	generated := connect.NewClient[watershedv1.WatchRequest, watershedv1.WatchResponse](web.client, web.base+watershedv1.StateService_Watch_FullMethodName)
	framed, err := generated.CallServerStream(t.Context(), connect.NewRequest(watch))
	if err != nil || !framed.Receive() {
		t.Fatal(err, framed.Err())
	}
	defer framed.Close()
	events := bufio.NewReader(web.open("GET /v1/jobs/toy/watch?key=k=y", "").Body)
	lines := bufio.NewReader(web.open("POST /watershed.v1.StateService/Watch", `{"selection": {"job": "toy"}}`).Body)
	web.open("GET /v1/jobs/toy/watch", "") // that nobody reads
	f.send(0, 1500, "y")
	awaitLine(t, events, `data: {"window_start":"1970-01-01T00:00:01Z","window_end":"1970-01-01T00:00:02Z","key":{"k":"y"},"n":1,`)
	awaitLine(t, lines, `"y"`)

	c.stop(0)
	awaitLine(t, events, "event: end\n"+`data: {"code":"unavailable","message":"the node is stopping"}`)
	awaitLine(t, lines, `{"error":{"code":"unavailable"`)
	for framed.Receive() {
	}
	if connect.CodeOf(framed.Err()) != connect.CodeUnavailable {
		t.Errorf("a client of Connect is told: %v", framed.Err())
	}
}

func TestAStreamOverHTTPEndsWithItsTokenAndSaysWhy(t *testing.T) {
	t.Parallel()
	s := newIssuer(t, secure.Require)
	editor := s.token("ed", secure.Editor)
	web := newClustersWith(t, 1, 1, s.adjust, "a")[0].curl(0).with(bearer, editor)
	file, _ := json.Marshal([]byte(toyJob))
	web.expect("200 ", "POST /watershed.v1.JobService/Apply", `{"file": `+string(file)+`}`)
	web.expect("200 ", "GET /v1/jobs/toy/rows", "")
	events := bufio.NewReader(web.open("GET /v1/jobs/toy/watch", "").Body)
	lines := bufio.NewReader(web.open("POST /watershed.v1.StateService/Watch", `{"selection": {"job": "toy"}}`).Body)
	_, err := access.RemoveTokens(s.tokens(), func(config.Token) bool { return true })
	s.must(err)
	const why = `{"code":"unauthenticated","message":"the token is not known here`
	awaitLine(t, events, "event: end\ndata: "+why)
	awaitLine(t, lines, `{"error":`+why)
}

func TestTablesAreWrittenOverHTTPAndARetryCountsOnce(t *testing.T) {
	t.Parallel()
	regions := newClusters(t, 1, 2, "a", "b")
	a, b := regions[0].curl(0), regions[1].curl(0)
	for _, kind := range []string{"counter", "register", "set", "lww-set"} {
		regions[0].table(0, fmt.Sprintf("name: %s\ntype: %s\n", strings.ReplaceAll(kind, "-", ""), kind))
	}
	regions[0].table(0, "name: owned\ntype: owned\ndurability: quorum\n")
	tries := 0
	once := func() string { tries++; return fmt.Sprintf("Idempotency-Key: %d-%d", time.Now().Unix(), tries) }
	await := func(web curl, path, want string) {
		t.Helper()
		until(t, path, func(context.Context) error {
			if got := web.send("GET "+path, ""); got != want {
				return errors.New(got)
			}
			return nil
		})
	}

	const counter = "/v1/tables/counter/a%2Fb"
	await(b, counter, `200 {"key":"a/b","count":0}`)
	key := once()
	for _, web := range []curl{a, b, a} {
		web.expect("200 {}", "POST "+counter, `{"increment": 5}`, key)
	}
	b.expect("200 {}", "POST "+counter, `{"increment": 1}`, once())
	await(a, counter, `200 {"key":"a/b","count":6}`)
	a.expect(`400 {"code":"invalid_argument"`, "PUT "+counter, "1")
	a.expect("200 {}", "POST "+counter, `{"increment": 1}`)
	await(b, counter, `200 {"key":"a/b","count":7}`)

	const register = "/v1/tables/register/k"
	for _, x := range [][2]string{{"first", key}, {"second", once()}, {"first", key}} {
		a.expect("200 {}", "PUT "+register, x[0], x[1])
	}
	a.expect(`200 {"key":"k","value":"second"}`, "GET "+register, "")
	a.expect("200 {}", "DELETE "+register, "")
	a.expect(`404 {"code":"not_found"`, "GET "+register, "")

	for _, set := range []string{"/v1/tables/set/k", "/v1/tables/lwwset/k"} {
		for _, x := range [][2]string{{`{"add": "red"}`, key}, {`{"add": "red"}`, key}, {`{"add": "blue"}`, once()}, {`{"remove": "red"}`, once()}, {`{"add": "red"}`, key}} {
			a.expect("200 {}", "POST "+set, x[0], x[1])
		}
		a.expect(`200 {"key":"k","elements":["blue"]}`, "GET "+set, "")
	}

	const owned = "/v1/tables/owned/k"
	created := a.expect(`200 {"version":"`, "PUT "+owned, "free", "If-None-Match: *", key)
	b.expect(created, "PUT "+owned, "free", "If-None-Match: *", key)
	b.expect(`412 {"code":"failed_precondition"`, "PUT "+owned, "free", "If-None-Match: *", once())
	match := "If-Match: " + a.open("GET "+owned, "").Header.Get("ETag")
	b.expect("200 ", "PUT "+owned, "\xff", match, once())
	a.expect("412 ", "PUT "+owned, "busy", match, once())
	a.expect(`200 {"key":"k","base64":"/w==","version":"`, "GET "+owned, "")
}

func TestManyTabsLeaveRoomForMetrics(t *testing.T) {
	t.Parallel()
	c := newClustersWith(t, 1, 1, func(o *Options) { o.Config.Limits.HTTP = 32 }, "a")[0]
	c.apply(0, toyJob)
	c.expect(0, toyScan(watershedv1.Consistency_CONSISTENCY_LINEARIZABLE), nil)
	tab := func() curl {
		web, keeps := c.curl(0), new(http.Transport)
		web.client.Transport = keeps
		t.Cleanup(keeps.CloseIdleConnections)
		return web
	}
	for range 50 {
		tab().expect("200 ", "POST /watershed.v1.JobService/List", "")
	}
	watching := 0
	for range 50 {
		if answer := tab().open("GET /v1/jobs/toy/watch", ""); answer.StatusCode == http.StatusOK {
			watching++
		} else if answer.StatusCode != http.StatusTooManyRequests || answer.Header.Get("Retry-After") == "" {
			t.Fatalf("%s %v", answer.Status, answer.Header)
		}
	}
	c.curl(0).expect("200 ok", "GET /healthz", "")
	metrics := c.curl(0).send("GET /metrics", "")
	if watching != 16 || !strings.Contains(metrics, `watershed_http_requests_total{code="429"}34`) {
		t.Errorf("%d watches are open, or the others are not counted", watching)
	}
}
