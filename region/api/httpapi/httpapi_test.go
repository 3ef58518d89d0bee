package httpapi

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestAWrongRequestIsToldWhatIsWrongAndCallsNothing(t *testing.T) {
	const rows, key = "GET /v1/jobs/j/rows?", " /v1/tables/t/k"
	for _, x := range []struct {
		r      *http.Request
		status int
		says   string
	}{
		{request("POST /watershed.v1.ClusterService/Force", `{"dry_run": true}`), 400, `unknown field "dry_run"`},
		{request("POST /watershed.v1.StateService/Scan", `{"selection": 1}`), 400, "unexpected token 1"},
		{request("POST /watershed.v1.JobService/List", "{}", "Content-Type: application/x-www-form-urlencoded"), 415, "curl --json"},
		{request("POST /watershed.v1.JobService/List", "{}", "Content-Encoding: br"), 501, "gzip"},
		{request(rows+"close=true", ""), 400, `unknown parameter "close"; expected by, closed, complete-to,`},
		{request(rows+"closed=yes", ""), 400, `closed "yes": want true or false`},
		{request(rows+"top=-1", ""), 400, `top "-1": want a whole number`},
		{request(rows+"top=1", ""), 400, "top N and by NAME must"},
		{request(rows+"key=--cell", ""), 400, `key "--cell": want PART=VALUE`},
		{request(rows+"key=a=%ff", ""), 400, "not UTF-8"},
		{request(rows+"key=a=b;c", ""), 400, "semicolon"},
		{request(rows+"from=yesterday", ""), 400, `from "yesterday": want a time`},
		{request(rows+"output=table", ""), 400, "want json, jsonl or csv"},
		{request(rows+"timeout=1h", ""), 400, "at most 10m"},
		{request("GET /v1/jobs/j/watch?closed", ""), 400, "expected key, region, snapshot, stage"},
		{request("GET /v1/tables/t/%ff", ""), 400, "not UTF-8"},
		{request("PUT"+key+"?ttl=1", ""), 400, "expected none"},
		{request("PUT"+key, "", "If-Match: 7"), 400, "EPOCH.POSITION"},
		{request("PUT"+key, "", "If-Match: "), 400, "EPOCH.POSITION"},
		{request("PUT"+key, "", `If-None-Match: "1.2"`), 400, "If-None-Match: *"},
		{request("DELETE"+key, "", `If-Match: "1.2"`), 400, "only PUT"},
		{request("POST"+key, `{"increment": 1, "add": "a"}`), 400, "want one of"},
		{request("POST"+key, `{"increment": 1.5}`), 400, "want one of"},
		{request("POST"+key, `{"increment": 1} {}`), 400, "want one of"},
		{request("POST"+key, `{"increment": 1, "by": 2}`), 400, "want one of"},
		{request("DELETE"+key, "", "Idempotency-Key: 8e03978e-40d5-43e8-bc93-6894a57f9324"), 400, "Unix time"},
		{request("DELETE"+key, "", "Idempotency-Key: "), 400, "Unix time"},
	} {
		n := newNode(t)
		w := n.answer(x.r)
		var said struct{ Code, Message string }
		err := json.Unmarshal(w.Body.Bytes(), &said)
		if err != nil || w.Code != x.status || said.Code == "" || !strings.Contains(said.Message, x.says) || n.calls > 0 {
			t.Errorf("%s %s: %d %s after %d calls; want %d and %q", x.r.Method, x.r.URL, w.Code, w.Body, n.calls, x.status, x.says)
		}
	}
}

// idOf returns the id of the operation that a request makes.
func (n *node) idOf(t *testing.T, r *http.Request) string {
	t.Helper()
	if w := n.answer(r); w.Code != 200 {
		t.Fatal(w.Body)
	}
	last := n.writes[len(n.writes)-1]
	return fmt.Sprint(last.GetSession().GetBornMs(), last.GetSession().GetNonce(), last.GetSequence())
}

func TestAnIdempotencyKeyStandsForOneOperation(t *testing.T) {
	const put = "PUT /v1/tables/t/k"
	key := keyAged(time.Minute, "a")
	for kind, everywhere := range map[string]bool{"counter": true, "updown": true, "owned": true, "register": false, "set": false, "lww-set": false} {
		here, beside, abroad := newNode(t), newNode(t), newNode(t)
		here.tableType, beside.tableType, abroad.tableType, abroad.region = kind, kind, kind, "b"
		first := here.idOf(t, request(put, "v", key))
		for what, r := range map[string]*http.Request{
			"key": request(put, "v", key+"b"), "body": request(put, "w", key), "path": request(put+"2", "v", key),
			"condition": request(put, "v", key, "If-None-Match: *"),
		} {
			if here.idOf(t, r) == first {
				t.Errorf("%s: a write with another %s has the same id", kind, what)
			}
		}
		if again := beside.idOf(t, request(put, "v", key)); again != first {
			t.Errorf("%s: a retry at another node has the id %s, not %s", kind, again, first)
		}
		if same := abroad.idOf(t, request(put, "v", key)) == first; same != everywhere {
			t.Errorf("%s: a retry in another region has the same id: %t", kind, same)
		}
	}
	n := newNode(t)
	if w := n.answer(request(put, "v", keyAged(time.Hour, "a"))); w.Code != 409 || len(n.writes) > 0 {
		t.Errorf("an old key: %d %s", w.Code, w.Body)
	}
}

// A retry may reach a node of another build.
func TestTheSessionOfAKeyNeverChanges(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for kind, want := range map[string]string{"owned": "946684800000 9632876433243827303 1", "register": "946684800000 11520864704007321462 1"} {
			n := newNode(t)
			n.tableType = kind
			if got := n.idOf(t, request("PUT /v1/tables/t/k", "v", "Idempotency-Key: 946684800-a")); got != want {
				t.Errorf("%s: %s, not %s", kind, got, want)
			}
		}
	})
}

// A session for each would soon use up those of a shard.
func TestWritesWithoutAKeyShareASession(t *testing.T) {
	n := newNode(t)
	for i := range 3 {
		n.idOf(t, request("POST /v1/tables/t/k", `{"increment": 1}`))
		if w := n.writes[i]; w.GetSession().GetNonce() != n.writes[0].GetSession().GetNonce() || w.GetSequence() != uint64(i+1) {
			t.Errorf("write %d: %v", i, w)
		}
	}
}

func TestAnAnswerThatBreaksOffSaysWhyAndFails(t *testing.T) {
	for _, line := range []string{"GET /v1/jobs/j/rows", "GET /v1/jobs/j/rows?output=csv", "POST /watershed.v1.StateService/Scan"} {
		n := newNode(t)
		n.stream <- &watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Columns{Columns: columns}}
		n.stream <- &watershedv1.ScanResponse{Part: &watershedv1.ScanResponse_Rows{Rows: &watershedv1.Rows{Rows: rowOf("first")}}}
		n.stream <- status.Error(codes.Unavailable, "no leader")
		body, err := io.ReadAll(n.open(t, request(line, "")).Body)
		want := regexp.MustCompile(`first.*\n\{"error":\{"code":"unavailable","message":".*no leader"\}\}\n$`)
		if !errors.Is(err, io.ErrUnexpectedEOF) || !want.Match(body) {
			t.Errorf("%s: %v after\n%s", line, err, body)
		}
	}
}

// nextEvent returns the next event that is no comment.
func nextEvent(t *testing.T, events *bufio.Reader) (event string) {
	t.Helper()
	for {
		line, err := events.ReadString('\n')
		switch {
		case err != nil:
			t.Fatalf("%v after %q", err, event)
		case line == "\n" && event != "":
			return event
		case line != "\n" && line[0] != ':':
			event += line
		}
	}
}

func TestAWatchOutlivesTheServersTimeoutsAndTellsOfCutsAndOfItsEnd(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.stream <- &watershedv1.WatchResponse{Columns: columns}
		events := bufio.NewReader(n.open(t, request("GET /v1/jobs/j/watch?snapshot=false", "")).Body)
		time.AfterFunc(time.Hour, func() {
			n.stream <- &watershedv1.WatchResponse{Rows: rowOf("x\n\nevent: end")}
			n.stream <- status.Error(codes.Unavailable, "switched")
			n.stream <- &watershedv1.WatchResponse{Columns: &watershedv1.Columns{Key: []string{"new"}}, Rows: rowOf("y")}
			n.stream <- status.Error(codes.NotFound, "gone")
		})
		for _, want := range []string{
			`data: {"window_start":null,"window_end":null,"key":{"k":"x\n\nevent: end"},"revision":0,"complete":false}`,
			"event: cut\n" + `data: {"code":"unavailable","message":"switched"}`,
			`data: {"window_start":null,"window_end":null,"key":{"new":"y"},"revision":0,"complete":false}`,
			"event: end\n" + `data: {"code":"not_found","message":"gone"}`,
		} {
			if got := nextEvent(t, events); got != want+"\n" {
				t.Errorf("got\n%swant\n%s", got, want)
			}
		}
	})
}

func TestAWatchThatNobodyReadsGivesItsPlaceBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		for range 4 { // half of the connections
			n.stream = make(chan any, 1)
			n.stream <- &watershedv1.WatchResponse{Columns: columns}
			n.open(t, request("GET /v1/jobs/j/watch?snapshot=false", ""))
		}
		if w := n.answer(request("GET /", "")); w.Code != 429 || w.Header().Get("Retry-After") != "1" {
			t.Errorf("beside them: %d %v", w.Code, w.Header())
		}
		<-time.After(beatEvery + writeWithin + time.Second)
		if w := n.answer(request("GET /", "")); w.Code != 200 {
			t.Errorf("after them: %d %s", w.Code, w.Body)
		}
	})
}

func TestASubscriberThatStallsIsToldWhyItWasCutOff(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t)
		n.stream <- &watershedv1.WatchResponse{Columns: columns, Snapshot: true}
		body := n.open(t, request("GET /v1/jobs/j/watch", "")).Body
		<-time.After(toldWithin / 2)
		events, err := io.ReadAll(body)
		if err != nil || !strings.Contains(string(events), "event: end\n"+`data: {"code":"resource_exhausted","message":"the subscriber is too slow`) {
			t.Errorf("%v after\n%s", err, events)
		}
	})
}

func TestTheOpenAPIFileDescribesEverySchemaAndParameterThatItNames(t *testing.T) {
	body := newNode(t).answer(request("GET "+openAPIPath, "")).Body.Bytes()
	var file struct {
		Components struct{ Schemas map[string]any }
	}
	if err := json.Unmarshal(body, &file); err != nil {
		t.Fatal(err)
	}
	refs := regexp.MustCompile(`"#/components/schemas/(.*)"`).FindAllSubmatch(body, -1)
	for _, ref := range refs {
		if file.Components.Schemas[string(ref[1])] == nil {
			t.Errorf("%s is missing", ref[1])
		}
	}
	if len(refs) == 0 || strings.Contains(string(body), ": null") {
		t.Errorf("%d references; or a flag's type is missing in kinds", len(refs))
	}
}

// Whatever a caller sends, the fault is never the node's.
func FuzzRequests(f *testing.F) {
	f.Add("GET", "/v1/jobs/j/rows", "key=a=b&top=1&by=n&from=1h&regions=a,b&complete-to=now", "", "", "")
	f.Add("GET", "/v1/jobs/j/watch", "stage=s", "", "", "")
	f.Add("PUT", "/v1/tables/t/k", "", "If-Match", `"1.2"`, "v")
	f.Add("POST", "/v1/tables/t/k", "", "Idempotency-Key", "4000000000-a", `{"add": "x"}`)
	f.Add("POST", "/watershed.v1.StateService/Scan", "", "", "", `{"selection": {"job": "j"}}`)
	f.Add("POST", "/watershed.v1.StateService/Write", "", "Content-Type", "application/proto", "\x0a\x01t")
	n := newNode(f)
	f.Fuzz(func(t *testing.T, verb, path, query, name, value, body string) {
		r := request("GET /", body, name+": "+value)
		r.Method, r.URL = verb, &url.URL{Path: path, RawQuery: query}
		n.writes, n.stream = nil, make(chan any, 1)
		n.stream <- status.Error(codes.NotFound, "no job")
		if w := n.answer(r); w.Code == 500 {
			t.Fatal(w.Body)
		}
	})
}

func TestAReaderCannotRetireTheSessionThatWritersShare(t *testing.T) {
	n := newNode(t)
	for _, want := range []int{200, 403, 200} {
		n.denial = nil
		if want == 403 {
			n.denial = status.Error(codes.PermissionDenied, "a reader")
		}
		if w := n.answer(request("POST /v1/tables/t/k", `{"increment": 1}`)); w.Code != want {
			t.Fatalf("status %d, want %d: %s", w.Code, want, w.Body)
		}
	}
	if a, b := n.writes[0].GetSession(), n.writes[1].GetSession(); a.GetNonce() != b.GetNonce() {
		t.Errorf("the writes have the sessions %v and %v", a, b)
	}
}

func TestAWriteOutlastsAnElectionAndKeepsItsSession(t *testing.T) {
	for tableType, body := range map[string]string{"counter": `{"increment": 1}`, "set": `{"add": "x"}`} {
		n := newNode(t)
		n.tableType = tableType
		for _, down := range []int{2, 0} {
			n.down = down
			if w := n.answer(request("POST /v1/tables/t/k", body)); w.Code != http.StatusOK {
				t.Fatalf("%s: status %d: %s", tableType, w.Code, w.Body)
			}
		}
		if a, b := n.writes[0].GetSession(), n.writes[1].GetSession(); a.GetNonce() != b.GetNonce() {
			t.Errorf("%s: the writes have the sessions %v and %v", tableType, a, b)
		}
	}
}
