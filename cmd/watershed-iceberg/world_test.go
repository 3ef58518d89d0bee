package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/apache/arrow-go/v18/parquet"
	"github.com/apache/arrow-go/v18/parquet/file"
	"github.com/apache/arrow-go/v18/parquet/schema"
	"github.com/apache/iceberg-go/catalog"
	"github.com/apache/iceberg-go/catalog/rest"
	"github.com/apache/iceberg-go/table"

	"github.com/watershed-db/watershed/cmd/watershed-iceberg/internal/place"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/iceberg"
	"github.com/watershed-db/watershed/jepsen/s3"
)

const (
	// root is the repository.
	root = "../.."
	// programEnv makes the test's binary the program.
	programEnv = "WATERSHED_BE_ICEBERG"
	// patience bounds each wait, on a busy machine.
	patience = 4 * time.Minute
)

// server is the catalog of all tests. Since one of them kills it, none is parallel.
var server struct {
	dir string
	*iceberg.Catalog
}

func TestMain(m *testing.M) {
	if os.Getenv(programEnv) != "" {
		main()
	}
	var err error
	server.dir, err = os.MkdirTemp("", "watershed-iceberg-")
	if err = errors.Join(err, s3.SetCredentials()); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
	status := m.Run()
	if server.Catalog != nil {
		server.Kill()
	}
	_ = os.RemoveAll(server.dir)
	os.Exit(status)
}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// await waits until a condition has nothing to complain of.
func await(t testing.TB, condition func() error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	pause := clock.Backoff{First: 10 * time.Millisecond, Last: 500 * time.Millisecond}
	for err := condition(); err != nil; err = condition() {
		if !pause.Sleep(ctx) {
			t.Fatal(err)
		}
	}
}

// start runs a process until the test ends.
func start(t testing.TB, cmd *exec.Cmd) (*child.Process, *child.Tail) {
	t.Helper()
	said := new(child.Tail)
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = said, said, time.Second
	p, err := child.Start(cmd)
	must(t, err)
	t.Cleanup(func() {
		if running := !p.Ended(); running && !p.Stop(patience) || running && t.Failed() {
			t.Logf("%s:\n%s", cmd, said)
		}
	})
	return p, said
}

// catalogURL returns the address of the real catalog, which it starts unless it runs.
func catalogURL(t testing.TB) string {
	t.Helper()
	long.Test(t, "it runs a catalog in Java")
	if server.Catalog == nil {
		err := iceberg.Fetch(t.Context())
		if err != nil {
			leftout.Skip(t, "Iceberg's catalog", fmt.Sprintf("it needs a JDK and Maven: %.300v", err))
		}
		server.Catalog, err = iceberg.NewCatalog(server.dir)
		must(t, err)
	}
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	must(t, server.Run(ctx))
	return "http://" + server.Addr()
}

var tables atomic.Int64

// world is a place with files, and their table. The committer reaches the catalog through a proxy.
type world struct {
	*testing.T
	place   place.Place
	url     string
	args    []string
	name    table.Identifier
	catalog *rest.Catalog
	fault   atomic.Pointer[fault]
	want    []string // the URLs of the files that belong into the table
}

// fault stands between the committer and the catalog.
type fault func(w http.ResponseWriter, r *http.Request, catalog http.Handler)

func isCommit(r *http.Request) bool {
	return r.Method == http.MethodPost && strings.Contains(r.URL.Path, "/tables/")
}

// newWorld returns a world whose source has a flag and a URL.
func newWorld(t *testing.T, flag, at string) *world {
	t.Helper()
	address := catalogURL(t)
	w := &world{T: t, url: at, name: table.Identifier{fmt.Sprint("space", tables.Add(1)), "rows"}}
	target, err := url.Parse(address)
	must(t, err)
	pass := &httputil.ReverseProxy{
		Rewrite:      func(r *httputil.ProxyRequest) { r.SetURL(target) },
		ErrorHandler: func(w http.ResponseWriter, _ *http.Request, _ error) { w.WriteHeader(http.StatusBadGateway) },
	}
	proxy := httptest.NewServer(http.HandlerFunc(func(rw http.ResponseWriter, r *http.Request) {
		if f := w.fault.Load(); f != nil {
			(*f)(rw, r, pass)
		} else {
			pass.ServeHTTP(rw, r)
		}
	}))
	t.Cleanup(proxy.Close)
	w.args = []string{"commit", flag, at, "--catalog", proxy.URL, "--table", strings.Join(w.name, ".")}
	if strings.HasPrefix(at, "s3://") {
		w.args = append(w.args, "--location", "s3://"+s3.Bucket+"/tables/"+w.name[0])
	}
	w.place, err = place.Open(t.Context(), at)
	must(t, err)
	w.catalog, err = rest.NewCatalog(t.Context(), "test", address, rest.WithAdditionalProps(w.place.Properties()))
	must(t, err)
	return w
}

// inBoth runs a test with the URL of a folder, and of a bucket.
func inBoth(t *testing.T, test func(t *testing.T, at string)) {
	t.Run("folder", func(t *testing.T) { test(t, t.TempDir()) })
	t.Run("bucket", func(t *testing.T) {
		_, proxy := s3.Serve(t)
		t.Setenv("AWS_REGION", "") // another server than AWS needs none
		test(t, proxy.Place("lake"))
	})
}

func (w *world) setFault(f fault) { w.fault.Store(&f) }

// once runs the committer until it has nothing to do.
func (w *world) once(flags ...string) (status int, said string) {
	var out bytes.Buffer
	status = execute(w.Context(), slices.Concat(w.args, []string{"--once"}, flags), &out, &out)
	return status, out.String()
}

// commits demands that the committer succeeds, and that the table then has each file once.
func (w *world) commits(flags ...string) {
	w.Helper()
	if status, said := w.once(flags...); status != 0 {
		w.Fatalf("status %d: %s", status, said)
	}
	must(w, w.complete())
}

// refuses demands that the committer fails with some words.
func (w *world) refuses(words string, flags ...string) {
	w.Helper()
	if status, said := w.once(flags...); status != 1 || !strings.Contains(said, words) {
		w.Fatalf("status %d: %s\nwant 1 and %q", status, said, words)
	}
}

// daemon starts the committer as a process.
func (w *world) daemon(flags ...string) (*child.Process, *child.Tail) {
	self, err := os.Executable()
	must(w, err)
	cmd := exec.Command(self, slices.Concat(w.args, flags)...)
	cmd.Env = append(os.Environ(), programEnv+"=1")
	return start(w, cmd)
}

func (w *world) table() *table.Table {
	w.Helper()
	t, err := w.catalog.LoadTable(w.Context(), w.name)
	must(w, err)
	return t
}

// change changes the table as another program would.
func (w *world) change(how func(*table.Transaction) error) {
	w.Helper()
	tx := w.table().NewTransaction()
	must(w, how(tx))
	_, err := tx.Commit(w.Context())
	must(w, err)
}

// files returns the URLs of the files that a scan reads, in order.
func (w *world) files(options ...table.ScanOption) (urls []string) {
	w.Helper()
	t, err := w.catalog.LoadTable(w.Context(), w.name)
	if errors.Is(err, catalog.ErrNoSuchTable) {
		return nil
	}
	must(w, err)
	tasks, err := t.Scan(options...).PlanFiles(w.Context())
	must(w, err)
	for _, task := range tasks {
		urls = append(urls, task.File.FilePath())
	}
	slices.Sort(urls)
	return urls
}

func (w *world) complete() error {
	w.Helper()
	if got, want := w.files(), slices.Sorted(slices.Values(w.want)); !slices.Equal(got, want) {
		return fmt.Errorf("the table has %d files, want %d:\n%.2000s\n%.2000s", len(got), len(want), strings.Join(got, " "), strings.Join(want, " "))
	}
	return nil
}

// put creates a file in the place.
func (w *world) put(key string, content []byte) {
	w.Helper()
	if filepath.IsAbs(w.url) {
		must(w, os.MkdirAll(filepath.Join(w.url, path.Dir(key)), 0o755))
	}
	must(w, w.place.Create(w.Context(), key, content))
}

// keys returns the files below a prefix of the place.
func (w *world) keys(prefix string) (keys []string) {
	w.Helper()
	must(w, w.place.List(w.Context(), prefix, "", func(key string) bool {
		keys = append(keys, key)
		return true
	}))
	return keys
}

// parquetFile returns a file with a column of timestamps, and the column n. Each value makes a row.
func parquetFile(t testing.TB, column string, unit schema.TimeUnitType, summary string, values ...int64) []byte {
	t.Helper()
	fields := schema.FieldList{
		schema.MustPrimitive(schema.NewPrimitiveNodeLogical(column, parquet.Repetitions.Optional, schema.NewTimestampLogicalType(true, unit), parquet.Types.Int64, -1, -1)),
		schema.NewInt64Node("n", parquet.Repetitions.Optional, -1),
	}
	var out bytes.Buffer
	w := file.NewParquetWriter(&out, schema.MustGroup(schema.NewGroupNode("row", parquet.Repetitions.Required, fields, -1)))
	group, err := w.AppendRowGroupChecked()
	must(t, err)
	for range fields {
		c, err := group.NextColumn()
		must(t, err)
		_, err = c.(*file.Int64ColumnChunkWriter).WriteBatch(values, slices.Repeat([]int16{1}, len(values)), nil)
		must(t, err)
	}
	must(t, errors.Join(group.Close(), w.AppendKeyValueMetadata("watershed.archive", summary), w.Close()))
	return out.Bytes()
}

// noon is when the windows and records of hand-made files are.
var noon = time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)

// newSink returns a world with the empty path of a files sink. Tests of readers have a real sink.
func newSink(t *testing.T, at string) *world {
	w := newWorld(t, "--files", at)
	w.put("_watershed/schema.json", []byte(`{"version":1,"format":"parquet","columns":[{"name":"n","type":"int"}]}`))
	return w
}

// write writes the file of a batch whose manifest has a number, and returns that manifest.
func (w *world) write(writer string, n int) (key string, manifest []byte) {
	name := fmt.Sprintf("window_day=2026-06-01/window_hour=12/%s-%06d.parquet", writer, n-1)
	content := parquetFile(w, "window_start", schema.TimeUnitMicros, "", noon.UnixMicro())
	w.put(name, content)
	w.want = append(w.want, w.place.URL(name))
	return fmt.Sprintf("_manifests/%s-%06d.json", writer, n), fmt.Appendf(nil, `{"version":1,"files":[{"path":%q,"rows":1,"bytes":%d}]}`, name, len(content))
}

// send writes batches with their manifests.
func (w *world) send(writer string, numbers ...int) {
	for _, n := range numbers {
		w.put(w.write(writer, n))
	}
}
