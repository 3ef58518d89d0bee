package e2e

import (
	"bytes"
	"encoding/json"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/parquet-go/parquet-go"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/jepsen/s3"
)

// The sinks beside Kafka.
func init() {
	sinkKinds["postgres"] = func(t *testing.T) *checkedSink { return sinkInTable(t, "append") }
	sinkKinds["postgres-upsert"] = func(t *testing.T) *checkedSink { return sinkInTable(t, "upsert") }
	sinkKinds["bucket"], sinkKinds["folder"], sinkKinds["webhook"] = sinkInBucket, sinkInFolder, sinkInWebhook
}

func noError(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func rowsOfLines(t *testing.T, text []byte) (list []sinkRow) {
	for line := range bytes.Lines(text) {
		var v sinkRow
		noError(t, json.Unmarshal(line, &v))
		list = append(list, v)
	}
	return list
}

func sinkInTable(t *testing.T, mode string) *checkedSink {
	if !postgres.Available() {
		leftout.Note(t, "PostgreSQL", postgres.ErrMissing)
		return nil
	}
	server, secret := postgres.Serve(t), filepath.Join(t.TempDir(), "dsn")
	noError(t, os.WriteFile(secret, []byte(server.DSN()), 0o600))
	return &checkedSink{item: fmt.Sprintf("{postgres: {target: %s, table: kills, mode: %[1]s}}", mode), target: "postgres:" + mode + "=file:" + secret,
		read: func() []sinkRow {
			if server.Query(t, "SELECT to_regclass('kills')") == "" {
				return nil
			}
			return rowsOfLines(t, []byte(server.Query(t, "SELECT to_jsonb(t) || jsonb_build_object('key', jsonb_build_object('k', k)) FROM kills t")))
		}}
}

func sinkInBucket(t *testing.T) *checkedSink {
	if ok, why := s3.Available(); !ok {
		leftout.Note(t, "S3", why)
		return nil
	}
	server, _ := s3.Serve(t)
	place := objects.Location{Bucket: s3.Bucket, Endpoint: "http://" + server.Addr()}
	bucket, err := objects.Open(t.Context(), objects.Options{Location: place})
	noError(t, err)
	t.Cleanup(bucket.Close)
	files := map[string][]sinkRow{} // they never change
	return &checkedSink{item: "{files: {target: bucket, every: 500ms, types: {total: int}}}", target: "files:bucket=" + place.String() + "?endpoint=" + place.Endpoint,
		read: func() (all []sinkRow) {
			noError(t, bucket.List(t.Context(), "kills/window_day", func(i objects.Info) bool {
				if files[i.Key] == nil {
					body, _, err := bucket.Get(t.Context(), i.Key, 1<<26)
					noError(t, err)
					files[i.Key] = rowsOfParquet(t, body)
				}
				all = append(all, files[i.Key]...)
				return true
			}))
			return all
		}}
}

func rowsOfParquet(t *testing.T, body []byte) (list []sinkRow) {
	rows, err := parquet.Read[struct {
		End       time.Time `parquet:"window_end,optional,timestamp(microsecond)"`
		K         string    `parquet:"k,optional"`
		N         int64     `parquet:"n,optional"`
		Total     int64     `parquet:"total,optional"`
		Revision  int64     `parquet:"revision"`
		Retracted bool      `parquet:"retracted"`
		Epoch     int64     `parquet:"epoch"`
	}](bytes.NewReader(body), int64(len(body)))
	noError(t, err)
	for _, r := range rows {
		list = append(list, sinkRow{End: r.End, Key: struct{ K string }{r.K}, N: r.N, Total: r.Total, Revision: r.Revision, Retracted: r.Retracted, Epoch: uint64(r.Epoch)})
	}
	return list
}

func sinkInFolder(t *testing.T) *checkedSink {
	dir := t.TempDir()
	return &checkedSink{item: "{files: {target: folder, format: jsonl, every: 500ms}}", target: "files:folder=" + dir, read: func() (all []sinkRow) {
		names, _ := filepath.Glob(filepath.Join(dir, "kills/*/*/*.jsonl"))
		for _, name := range names {
			text, err := os.ReadFile(name)
			noError(t, err)
			all = append(all, rowsOfLines(t, text)...)
		}
		return all
	}}
}

// sinkInWebhook fails now and then, and skips idempotency keys that it knows.
func sinkInWebhook(t *testing.T) *checkedSink {
	var mu sync.Mutex
	var bodies []byte
	known := map[string]bool{}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		body, err := io.ReadAll(r.Body)
		if err != nil || rand.N(500) == 0 {
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		mu.Lock()
		defer mu.Unlock()
		if key := r.Header.Get("Idempotency-Key"); !known[key] {
			known[key], bodies = true, append(append(bodies, body...), '\n')
		}
	}))
	t.Cleanup(server.Close)
	return &checkedSink{item: "{webhook: {target: hook}}", target: "webhook:hook=" + server.URL, read: func() []sinkRow {
		mu.Lock()
		defer mu.Unlock()
		return rowsOfLines(t, bodies)
	}}
}

// Two regions write to the same targets. One hands the shards over, and takes them back by force while the two are cut off.
func TestSharedSinksStayRightThroughAFlipAndAForce(t *testing.T) {
	t.Parallel()
	binary(t)
	sinks, flags := map[string]*checkedSink{}, []string{"--nodes", "1", "--shards", "2"}
	var items []string
	for _, name := range []string{"postgres-upsert", "folder"} {
		if s := sinkKinds[name](t); s != nil {
			sinks[name], items, flags = s, append(items, s.item), append(flags, "--target", s.target)
			s.repeats = true // under the epoch of the takeover
		}
	}
	d := startDev(t, t.TempDir(), flags...)
	flow := newFlow(t, d.Regions[east].Kafka[0], 1)
	createTopic(t, newTraffic(t, d.deployment, nil).clients[west], "events", 1)
	file := strings.NewReplacer("emit:", "parallelism: all\nemit:", "SINKS", strings.Join(items, ", "), "max_future:", "idle_after: 1s\n    max_future:").Replace(killsJob)
	d.apply(east, writeJob(t, file))
	goesOn := func() {
		for name, s := range sinks {
			before := len(s.read())
			await(t, settleWithin, name+" to get more rows", func() (bool, string) { return len(s.read()) > before+30, fmt.Sprint("it had ", before) })
		}
	}
	order := func(verb, to string) {
		await(t, settleWithin, "the "+verb, func() (bool, string) {
			r := watershed(t, strings.NewReader(to+"\n"), append([]string{"owner", verb, "--to", to, "--all"}, d.endpoint(to)...)...)
			return r.status == 0, string(r.stderr)
		})
	}
	goesOn()
	order("flip", west)
	goesOn()
	d.order("cut", east, west)
	order("force", east)
	d.order("heal", east, west)
	goesOn()
	want := flow.end(file)
	for name, s := range sinks {
		s.check(t, name, want)
	}
}
