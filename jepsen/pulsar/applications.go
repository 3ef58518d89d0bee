package pulsar

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/pulsar-client-go/pulsar"
	"github.com/apache/pulsar-client-go/pulsar/backoff"
	pulsarlog "github.com/apache/pulsar-client-go/pulsar/log"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/child"
)

// within bounds each wait for the broker.
const within = 2 * time.Minute

// applications are what uses a broker beside Watershed.
type applications struct {
	namespaces atomic.Int64

	mu     sync.Mutex
	client pulsar.Client

	javaMu  sync.Mutex
	java    *child.Process
	orders  io.Writer
	answers *bufio.Scanner
}

func (a *applications) close() {
	if a.java != nil {
		a.java.Kill()
	}
	if a.client != nil {
		a.client.Close()
	}
}

// refusal is an answer of the HTTP API that is no success.
type refusal struct {
	status int
	error
}

func refusedWith(err error, status int) bool {
	r, ok := errors.AsType[refusal](err)
	return ok && r.status == status
}

// Call calls the HTTP API, with a body of JSON.
func (b *Broker) Call(ctx context.Context, method, path, body string) (string, error) {
	answer, _, err := b.call(ctx, method, path, body)
	return answer, err
}

func (b *Broker) call(ctx context.Context, method, path, body string) (string, http.Header, error) {
	request, err := http.NewRequestWithContext(ctx, method, b.AdminURL()+path, strings.NewReader(body))
	if err != nil {
		return "", nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Close = true
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return "", nil, err
	}
	defer response.Body.Close()
	answer, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= 300 {
		err = refusal{response.StatusCode, fmt.Errorf("%s %s: %s: %.500s", method, path, response.Status, answer)}
	}
	return string(answer), response.Header, err
}

// CreateTopic creates TENANT/NAMESPACE/NAME, unless it exists.
func (b *Broker) CreateTopic(ctx context.Context, topic string, partitions int) error {
	_, err := b.Call(ctx, http.MethodPut, "/admin/v2/persistent/"+topic+"/partitions", strconv.Itoa(partitions))
	if refusedWith(err, http.StatusConflict) {
		return nil
	}
	return err
}

// End returns the index after a partition's last message.
func (b *Broker) End(ctx context.Context, partition string) (int64, error) {
	_, header, err := b.call(ctx, http.MethodGet, "/admin/v2/persistent/"+partition+"/examinemessage?initialPosition=latest&messagePosition=1", "")
	if refusedWith(err, http.StatusPreconditionFailed) && strings.Contains(err.Error(), "total message is zero") {
		return 0, nil
	}
	if err != nil {
		return 0, err
	}
	last, err := strconv.ParseInt(header.Get("X-Pulsar-Broker-Entry-METADATA-index"), 10, 64)
	return last + 1, err
}

// Do is Call below /admin/v2/, until it succeeds.
func (b *Broker) Do(t testing.TB, method, path, body string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	for {
		answer, err := b.Call(ctx, method, "/admin/v2/"+path, body)
		if err == nil {
			return answer
		}
		if !clock.Sleep(ctx, 200*time.Millisecond) {
			t.Fatalf("%v\n%s", err, b.output)
		}
	}
}

// Namespace creates a namespace that no other test has, and returns it as TENANT/NAME.
func (b *Broker) Namespace(t testing.TB) string {
	t.Helper()
	name := fmt.Sprint("public/test-", b.namespaces.Add(1))
	b.Do(t, http.MethodPut, "namespaces/"+name, "")
	return name
}

// Connect returns a new client of the library that may do anything, and gives up an operation after a time.
func (b *Broker) Connect(patience time.Duration) (pulsar.Client, error) {
	return pulsar.NewClient(pulsar.ClientOptions{URL: b.URL(), Logger: pulsarlog.DefaultNopLogger(), OperationTimeout: patience,
		MetricsRegisterer: prometheus.NewRegistry()})
}

// Client returns a client that tests share. Close closes it.
func (b *Broker) Client(t testing.TB) pulsar.Client {
	t.Helper()
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.client == nil {
		c, err := b.Connect(within)
		if err != nil {
			t.Fatal(err)
		}
		b.client = c
	}
	return b.client
}

// Eager is the policy of a producer or consumer that reconnects soon after a restart, however long that takes.
func Eager() backoff.Policy { return eager{} }

type eager struct{}

func (eager) Next() time.Duration       { return 300 * time.Millisecond }
func (eager) IsMaxBackoffReached() bool { return false }
func (eager) Reset()                    {}

// Messages returns what a reader sees of a topic, partition by partition. The topic is TENANT/NAMESPACE/NAME.
func (b *Broker) Messages(t testing.TB, topic string) (all []pulsar.Message) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), within)
	defer cancel()
	partitions, err := b.Client(t).TopicPartitions(topic)
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range partitions {
		r, err := b.Client(t).CreateReader(pulsar.ReaderOptions{Topic: name, StartMessageID: pulsar.EarliestMessageID()})
		if err != nil {
			t.Fatal(err)
		}
		for r.HasNext() {
			m, err := r.Next(ctx)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, m)
			if isLastChunk(t, r, m.ID()) {
				break
			}
		}
		r.Close()
	}
	return all
}

// isLastChunk reports whether a message in chunks ends its partition. HasNext stays true then, since the library gives it the batch
// index -1, and the broker 0.
func isLastChunk(t testing.TB, r pulsar.Reader, id pulsar.MessageID) bool {
	t.Helper()
	if id.BatchIdx() >= 0 {
		return false
	}
	last, err := r.GetLastMessageID()
	if err != nil {
		t.Fatal(err)
	}
	return id.LedgerID() == last.LedgerID() && id.EntryID() == last.EntryID()
}

// Begin writes values to a partition as one batch of a transaction, which stays open until end is called.
func (b *Broker) Begin(t testing.TB, partition string, values ...string) (end func(commit bool)) {
	t.Helper()
	b.order(t, "begin", partition, strings.Join(values, " "))
	return func(commit bool) {
		t.Helper()
		b.order(t, map[bool]string{true: "commit", false: "abort"}[commit], partition)
	}
}

// order has Transactions.java do something.
func (b *Broker) order(t testing.TB, words ...any) {
	t.Helper()
	b.javaMu.Lock()
	defer b.javaMu.Unlock()
	if b.java == nil {
		cmd := exec.Command("bash", filepath.Join(b.dir, "pulsar.sh"), "java", filepath.Join(b.dir, "Transactions.java"), b.URL())
		answers, out, err := os.Pipe()
		if err == nil {
			defer out.Close()
			cmd.Stdout, cmd.Stderr, b.answers = out, out, bufio.NewScanner(answers)
			b.orders, err = cmd.StdinPipe()
		}
		if err == nil {
			b.java, err = child.Start(cmd)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	fmt.Fprintln(b.orders, words...)
	var said []string
	for b.answers.Scan() {
		if b.answers.Text() == "done" {
			return
		}
		said = append(said, b.answers.Text())
	}
	t.Fatalf("%v: the client for Java has ended:\n%s", words, strings.Join(said, "\n"))
}
