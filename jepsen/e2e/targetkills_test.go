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
	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/objects"
	"github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/jepsen/s3"
	"github.com/watershed-db/watershed/region/config"
)

// The sinks beside Kafka, for TestEverySinkGetsEachRowVersionOnceThroughKills.
func init() {
	killedSinks["postgres"] = func(t *testing.T) *killedSink { return killedTable(t, "append") }
	killedSinks["postgres-upsert"] = func(t *testing.T) *killedSink { return killedTable(t, "upsert") }
	killedSinks["bucket"], killedSinks["folder"], killedSinks["webhook"] = killedBucket, killedFolder, killedWebhook
}

func noError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// targetsOf returns the lines of a node's configuration that have the sinks' targets.
func targetsOf(t *testing.T, sinks map[string]*killedSink) string {
	var targets config.Targets
	for _, s := range sinks {
		if s.target != "" {
			noError(t, targets.Add(s.target))
		}
	}
	text, err := yaml.Marshal(map[string]any{"targets": targets})
	noError(t, err)
	return string(text)
}

func rowsOfLines(t *testing.T, text []byte) (list []sinkRow) {
	for line := range bytes.Lines(text) {
		var v sinkRow
		noError(t, json.Unmarshal(line, &v))
		list = append(list, v)
	}
	return list
}

func killedTable(t *testing.T, mode string) *killedSink {
	if !postgres.Available() {
		leftout.Note(t, "PostgreSQL", postgres.ErrMissing)
		return nil
	}
	server, secret := postgres.Serve(t), filepath.Join(t.TempDir(), "dsn")
	noError(t, os.WriteFile(secret, []byte(server.DSN()), 0o600))
	return &killedSink{item: fmt.Sprintf("{postgres: {target: %s, table: kills, mode: %[1]s}}", mode), target: "postgres:" + mode + "=file:" + secret,
		crash: func() {
			server.Kill()
			noError(t, server.Run(t.Context()))
		},
		read: func() []sinkRow {
			if server.Query(t, "SELECT to_regclass('kills')") == "" {
				return nil
			}
			return rowsOfLines(t, []byte(server.Query(t, "SELECT to_jsonb(t) || jsonb_build_object('key', jsonb_build_object('k', k)) FROM kills t")))
		}}
}

func killedBucket(t *testing.T) *killedSink {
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
	return &killedSink{item: "{files: {target: bucket, every: 500ms, types: {total: int}}}", target: "files:bucket=" + place.String() + "?endpoint=" + place.Endpoint,
		crash: func() {
			server.Kill()
			noError(t, server.Run(t.Context()))
		},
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

func killedFolder(t *testing.T) *killedSink {
	dir := t.TempDir()
	return &killedSink{item: "{files: {target: folder, format: jsonl, every: 500ms}}", target: "files:folder=" + dir, read: func() (all []sinkRow) {
		names, _ := filepath.Glob(filepath.Join(dir, "kills/*/*/*.jsonl"))
		for _, name := range names {
			text, err := os.ReadFile(name)
			noError(t, err)
			all = append(all, rowsOfLines(t, text)...)
		}
		return all
	}}
}

// killedWebhook fails now and then, and skips idempotency keys that it knows.
func killedWebhook(t *testing.T) *killedSink {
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
	return &killedSink{item: "{webhook: {target: hook}}", target: "webhook:hook=" + server.URL, read: func() []sinkRow {
		mu.Lock()
		defer mu.Unlock()
		return rowsOfLines(t, bodies)
	}}
}

// Two regions write to the same targets. One hands the shards over, and takes them back by force while the two are cut off.
func TestSharedSinksStayRightThroughAFlipAndAForce(t *testing.T) {
	t.Parallel()
	binary(t)
	sinks, flags := map[string]*killedSink{}, []string{"--nodes", "1", "--shards", "2"}
	var items []string
	for _, name := range []string{"postgres-upsert", "folder"} {
		if s := killedSinks[name](t); s != nil {
			sinks[name], items, flags = s, append(items, s.item), append(flags, "--target", s.target)
			s.repeats = true // under the epoch of the takeover
		}
	}
	d := startDev(t, t.TempDir(), flags...)
	flow := newFlow(t, d.Regions[east].Kafka[0], 1)
	createTopic(t, newTraffic(t, d.deployment, nil).clients[west], "events", 1)
	file := strings.NewReplacer("SINKS", strings.Join(items, ", "), "max_future:", "idle_after: 1s\n    max_future:").Replace(killsJob)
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
