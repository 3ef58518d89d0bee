package main

import (
	"bytes"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/apache/arrow-go/v18/parquet/schema"
	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/watershed-db/watershed/jepsen/s3"
)

func TestCommitsGoOnAfterOrphansAreRemoved(t *testing.T) {
	w := newSink(t, t.TempDir())
	w.send("0-a", 2)
	w.commits()
	must(t, os.RemoveAll(filepath.Join(w.url, "_watershed")))
	w.commits()
	w.refuses("belong to another table", "--table", w.name[0]+".other")
	w.send("0-a", 4)
	w.commits()
	if back := w.keys("_watershed/"); len(back) != 2 {
		t.Errorf("of the claim and the layout, %q are back", back)
	}
}

func TestAnArchivesSnapshotsExpireAndItsFilesStay(t *testing.T) {
	w := newWorld(t, "--archive", t.TempDir())
	w.want = []string{w.archive("rides", 0, 0, 1, true)}
	if _, said := w.once(); !strings.Contains(said, "microseconds: true") {
		t.Errorf("of a file in milliseconds it says: %s", said)
	}
	w.want = append(w.want, w.archive("rides", 0, 1, 2, true))
	w.commits()
	if n := len(w.table().Metadata().Snapshots()); n != 2 {
		t.Errorf("%d of 2 new snapshots are left", n)
	}
	w.set(table.MaxSnapshotAgeMsKey, "0")
	w.set(table.MetadataPreviousVersionsMaxKey, "1")
	folder := fmt.Sprintf("us-east/rides/%032d/0/", 7)
	key := fmt.Sprintf("%s%020d.parquet", folder, 2)
	w.put(key, parquetFile(w, "timestamp", schema.TimeUnitMicros, fmt.Sprintf(`{"version":2,"log":%q,"from":2,"next":3}`, folder), noon.UnixMicro()))
	w.want = append(w.want, w.place.URL(key))
	w.commits()
	metadata, _ := filepath.Glob(strings.TrimPrefix(w.table().Location(), "file:") + "/metadata/0000[1-9]-*.json")
	if n := len(w.table().Metadata().Snapshots()); n != 1 || len(metadata) != 2 || len(w.keys(folder)) != 3 {
		t.Errorf("%d snapshots, the metadata %q, and the files %q", n, metadata, w.keys(folder))
	}
}

func TestACatalogMayChooseNoLocationAndSignRemotely(t *testing.T) {
	_, proxy := s3.Serve(t)
	w := newSink(t, proxy.Place("lake"))
	w.setFault(func(rw http.ResponseWriter, r *http.Request, catalog http.Handler) {
		body, _ := io.ReadAll(r.Body)
		r.Body = io.NopCloser(bytes.NewReader(body))
		switch {
		case strings.HasSuffix(r.URL.Path, "/config"):
			fmt.Fprint(rw, `{"defaults":{},"overrides":{"s3.remote-signing-enabled":"true"}}`)
		case strings.HasSuffix(r.URL.Path, "/tables") && !bytes.Contains(body, []byte("s3://")):
			http.Error(rw, `{"error":{"message":"no location","type":"BadRequestException","code":400}}`, http.StatusBadRequest)
		default:
			catalog.ServeHTTP(rw, r)
		}
	})
	w.send("0-a", 2)
	w.refuses("give --location", "--location=")
	must(t, w.catalog.CreateNamespace(t.Context(), w.name[:1], iceberg.Properties{"location": "s3://" + s3.Bucket + "/tables"}))
	if status, said := w.once("--location="); status != 0 || !strings.Contains(said, "own credentials") {
		t.Fatalf("status %d: %s", status, said)
	}
	must(t, w.complete())
}

func TestRoundsShareOneLogin(t *testing.T) {
	w := newSink(t, t.TempDir())
	var logins atomic.Int32
	w.setFault(func(rw http.ResponseWriter, r *http.Request, catalog http.Handler) {
		if strings.HasSuffix(r.URL.Path, "/config") {
			logins.Add(1)
		}
		catalog.ServeHTTP(rw, r)
	})
	w.send("0-a", 2)
	w.send("1-b", 2)
	w.commits("--max-files", "1")
	if n := len(w.table().Metadata().Snapshots()); n != 2 || logins.Load() != 1 {
		t.Errorf("%d logins for %d commits", logins.Load(), n)
	}
}
