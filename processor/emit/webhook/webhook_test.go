package webhook

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/budget/budgettest"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

type request struct {
	header http.Header
	body   string
	at     time.Time
}

// receiver is an endpoint, and the topic of dead letters.
type receiver struct {
	*testing.T
	server  *httptest.Server
	target  sinks.Target
	rejects *emit.Rejects

	mu      sync.Mutex
	answer  func(w http.ResponseWriter, body string) // nil: 200
	got     []request
	letters []log.Message
	noTopic error
}

func receive(t *testing.T) *receiver {
	r := &receiver{T: t, rejects: emit.NewRejects(hclog.NewNullLogger())}
	r.server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		body, _ := io.ReadAll(req.Body)
		r.mu.Lock()
		defer r.mu.Unlock()
		r.got = append(r.got, request{req.Header, string(body), time.Now()})
		if r.answer != nil {
			r.answer(w, string(body))
		}
	}))
	t.Cleanup(r.server.Close)
	r.target = sinks.Target{"url": r.server.URL + "/secret-path"}
	return r
}

func (r *receiver) Send(_ context.Context, m log.Message) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.noTopic == nil {
		r.letters = append(r.letters, m)
	}
	return r.noTopic
}

func (r *receiver) Close() {}

func (r *receiver) opener() emit.Opener {
	o := New(sinks.Targets{"hook": r.target}, r, r.rejects)
	o.firstPause = time.Millisecond
	r.Cleanup(o.Close)
	return o
}

// refuse answers with a status to the row of a key.
func (r *receiver) refuse(k string, status int, header ...string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.answer = func(w http.ResponseWriter, body string) {
		if strings.Contains(body, `"k":"`+k+`"`) {
			if len(header) > 0 {
				w.Header().Set(header[0], header[1])
			}
			w.WriteHeader(status)
			fmt.Fprint(w, "secret-answer")
		}
	}
}

// of returns the requests for the row of a key; for "", all.
func (r *receiver) of(k string) (list []request) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, req := range r.got {
		if k == "" || strings.Contains(req.body, `"k":"`+k+`"`) {
			list = append(list, req)
		}
	}
	return list
}

// try is one try of emission: it opens an outlet, writes a cursor, and then the batch.
func (r *receiver) try(node emit.Opener, spec emit.Spec, keys ...string) error {
	o, err := node.Open(r.Context(), spec)
	if err != nil {
		return err
	}
	defer o.Close()
	var rows []rows.Row
	for _, k := range keys {
		rows = append(rows, emittest.Typed(0, 1, crdt.Text(k), crdt.Int(1)))
	}
	if err := errors.Join(o.Commit(r.Context(), "0"), o.Write(r.Context(), rows)); err != nil {
		return err
	}
	return o.Commit(r.Context(), "1")
}

func (r *receiver) want(err error, words string) {
	r.Helper()
	if (err == nil) != (words == "") || err != nil && (!strings.Contains(err.Error(), words) || strings.Contains(err.Error(), "secret-")) {
		r.Fatalf("the error is %v, want %q and no secret", err, words)
	}
}

func spec(t *testing.T, more string) emit.Spec {
	return emittest.Spec(t, "key: [k], aggregates: {n: count()}", "{webhook: {target: hook"+more+"}}")
}

func TestAWebhookKeepsTheSinkContract(t *testing.T) {
	emittest.Run(t, "webhook", emittest.Sink{AtLeastOnce: true, New: func(t *testing.T) emittest.Target {
		r := receive(t)
		return emittest.Target{Sink: "{webhook: {target: hook}}", Opener: r.opener, Read: func() (rows []emittest.Row) {
			bodies, keys := map[string]string{}, map[string]string{}
			for _, req := range r.of("") {
				key := req.header.Get("Idempotency-Key")
				if b, again := bodies[key]; again && b != req.body || !again && keys[req.body] != "" || len(key) != 32 {
					t.Errorf("the key %q is not that of one version: %s", key, req.body)
				}
				bodies[key], keys[req.body] = req.body, key
				var v struct{ Epoch uint64 }
				r.want(json.Unmarshal([]byte(req.body), &v), "")
				rows = append(rows, emittest.FromJSON(t, []byte(req.body), v.Epoch))
			}
			return rows
		}}
	}})
}

func TestRowsWaitAndOthersAreNotRepeated(t *testing.T) {
	r := receive(t)
	node, keys := r.opener(), strings.Fields("a b c d e f bad g h i j k")
	for i, status := range []int{500, 400, 401, 404, 503, 429} {
		r.refuse("bad", status)
		r.want(r.try(node, spec(t, ""), keys...), fmt.Sprintf("answers %d %s (attempt %d", status, http.StatusText(status), quietTries+i))
	}
	r.refuse("bad", 204)
	r.want(r.try(node, spec(t, ""), keys...), "")
	bad := r.of("bad")
	if len(r.of("")) != len(bad)+len(keys)-1 || len(r.letters) > 0 {
		t.Errorf("%d requests, %d for the row that failed, %d dead letters", len(r.of("")), len(bad), len(r.letters))
	}
	for i := 1; i < len(bad); i++ {
		if pause, least := bad[i].at.Sub(bad[i-1].at), time.Millisecond<<(i-1)*3/4; pause < least {
			t.Errorf("the pause after try %d is %v, want %v or more", i, pause, least)
		}
	}
	if left := node.(*Opener).saved; len(left) > 0 {
		t.Errorf("a batch that is done is remembered: %v", left)
	}
}

// steps counts what an outlet tells of its progress.
type steps struct{ atomic.Int64 }

func (s *steps) Step() { s.Add(1) }

func TestEachDeliveredRowCountsAsProgress(t *testing.T) {
	r, counted := receive(t), new(steps)
	spec := spec(t, "")
	spec.Steps = counted
	r.want(r.try(r.opener(), spec, "a", "b", "c"), "")
	if counted.Load() != 3 {
		t.Errorf("%d steps for 3 rows", counted.Load())
	}
}

func TestARowThatIsRefusedForGoodBecomesADeadLetter(t *testing.T) {
	r := receive(t)
	node, s := r.opener(), spec(t, ", dead_letters: {topic: dead, attempts: 4}")
	r.refuse("flaky", 500)
	r.want(r.try(node, s, "flaky", "good"), "attempt 3")
	r.want(r.try(node, s, "flaky", "good"), "")
	r.refuse("wrong", 422)
	r.noTopic = errors.New("no such topic")
	r.want(r.try(node, s, "wrong"), "the dead letter can't be written: no such topic")
	r.noTopic = nil
	r.want(r.try(node, s, "wrong"), "")
	if len(r.of("flaky")) != 4 || len(r.of("good")) != 1 || len(r.letters) != 2 || emittest.Rejected(t, r.rejects, s) != 2 {
		t.Fatalf("requests %v, letters %v", r.of(""), r.letters)
	}
	first, m := r.of("flaky")[0], r.letters[0]
	want := fmt.Sprintf(`dead {"k":"flaky"} %s [{job test} {target hook} {idempotency_key %s} {attempts 4} {reason the endpoint answers 500 Internal Server Error}]`,
		first.body, first.header.Get("Idempotency-Key"))
	if got := fmt.Sprintf("%s %s %s %s", m.Topic, m.Key, m.Value, m.Headers); got != want {
		t.Errorf("the dead letter is\n%s\nwant\n%s", got, want)
	}
}

// A key may have many rows of a fold at one time. Each has its own idempotency key.
func TestEachRowOfAFoldHasItsOwnIdempotencyKey(t *testing.T) {
	r, s := receive(t), spec(t, "")
	folds, err := job.LoadJob("fold.yaml", []byte(`{name: test, sources: [{topic: in, format: json, time: ts, key: [k], takes: {x: float}}],
		fold: {call: a.b, version: 1, gives: {alert: text}}, emit: {sinks: [{webhook: {target: hook}}]}}`))
	r.want(err, "")
	s.Stage = folds.Last()
	row := func(number int64) rows.Row {
		return emittest.Typed(0, 0, crdt.Text("x"), crdt.Int(number), crdt.Text("hot"))
	}
	r.want(emittest.Send(t, r.opener(), s, "1", row(0), row(1)), "")
	if got := r.of("x"); len(got) != 2 || !strings.Contains(got[1].body, `"number":1,"alert":"hot","epoch":65537,`) ||
		got[0].header.Get("Idempotency-Key") == got[1].header.Get("Idempotency-Key") {
		t.Errorf("the requests are %v", got)
	}
}

func TestRedirectsAreNotFollowed(t *testing.T) {
	r, elsewhere := receive(t), receive(t)
	r.refuse("x", 307, "Location", elsewhere.target["url"])
	if r.want(r.try(r.opener(), spec(t, ""), "x"), "answers 307"); len(elsewhere.of("")) > 0 {
		t.Error("the other address was called")
	}
}

func TestRetryAfterIsHonouredWithinABound(t *testing.T) {
	r := receive(t)
	r.refuse("x", 429, "Retry-After", "120")
	node := r.opener()
	r.want(r.try(node, spec(t, ""), "x"), "attempt 1 to deliver the row to the webhook failed; retrying in 2m0s")
	ctx, cancel := context.WithTimeout(t.Context(), 20*time.Millisecond)
	defer cancel()
	_, err := node.Open(ctx, spec(t, ""))
	r.want(err, "deadline")
	now := time.Date(2024, 1, 1, 0, 0, 0, 0, time.UTC)
	for header, want := range map[string]time.Duration{"": 0, "-1": 0, "soon": 0, "4000000000": maxRetryAfter,
		"Mon, 01 Jan 2024 00:00:07 GMT": 7 * time.Second, "Sun, 31 Dec 2023 00:00:00 GMT": 0} {
		if got := retryAfter(header, now); got != want {
			t.Errorf("%q is %v, want %v", header, got, want)
		}
	}
}

func TestSecretsAreCheckedAndThenAuthorizeAndSignRequests(t *testing.T) {
	r := receive(t)
	key := []byte("a key of twenty-four bytes")
	url := r.target["url"]
	r.target = sinks.Target{"url": "env:HOOK_URL", "authorization": "env:HOOK_AUTH", "signing_key": "env:HOOK_KEY"}
	node := r.opener()
	for _, step := range [][3]string{
		{"HOOK_URL", "secret-1", "does not contain a URL"}, {"HOOK_URL", url, "HOOK_AUTH is not set"},
		{"HOOK_AUTH", "Bearer secret-2\nHost: x", "line break"}, {"HOOK_AUTH", "Bearer secret-2", "HOOK_KEY is not set"},
		{"HOOK_KEY", "secret-3", "does not contain a base64 key"}, {"HOOK_KEY", "whsec_" + base64.StdEncoding.EncodeToString(key), ""},
	} {
		t.Setenv(step[0], step[1])
		r.want(r.try(node, spec(t, ""), "x"), step[2])
	}
	got := r.of("")[0]
	if h := got.header; h.Get("Authorization") != "Bearer secret-2" || h.Get("Watershed-Job") != "test" ||
		h.Get("Webhook-Signature") != sign(key, h.Get("Webhook-Id"), h.Get("Webhook-Timestamp"), []byte(got.body)) {
		t.Errorf("the headers are %v", h)
	}
	// As the Python package standardwebhooks signs it.
	if got := sign(key, "id", "1704067200", []byte(`{"n":1}`)); got != "v1,n7P/NTGbh1AJz2QeElqbhncEw3Sait2aOp0nxJgaf90=" {
		t.Errorf("the signature is %s", got)
	}
	r.server.Close()
	r.want(r.try(node, spec(t, ""), "y"), "does not answer")
}

func TestDeliveredRowsCountAsMemoryUntilTheirBatchIsCommitted(t *testing.T) {
	r, memory := receive(t), new(budgettest.Memory)
	node, s := r.opener(), spec(t, "")
	s.Memory = memory
	r.refuse("flaky", 500)
	r.want(r.try(node, s, "good", "flaky"), "attempt 3")
	saved := memory.Used()
	r.refuse("none", 500)
	r.want(r.try(node, s, "good", "flaky"), "")
	if saved == 0 || memory.Used() != 0 {
		t.Errorf("%d bytes are held between the tries, and %d afterwards", saved, memory.Used())
	}
}
