package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/apache/iceberg-go"
	"github.com/apache/iceberg-go/table"

	"github.com/watershed-db/watershed/cmd/watershed-iceberg/internal/commit"
	"github.com/watershed-db/watershed/cmd/watershed-iceberg/internal/place"
	"github.com/watershed-db/watershed/cmd/watershed-iceberg/internal/source"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/jepsen/child"
	"github.com/watershed-db/watershed/jepsen/port"
)

func (w *world) set(name, value string) {
	w.Helper()
	w.change(func(tx *table.Transaction) error { return tx.SetProperties(iceberg.Properties{name: value}) })
}

// bringBack makes a committed manifest appear again, as a move does that is made a second time.
func (w *world) bringBack(name string) {
	w.Helper()
	must(w, w.place.Move(w.Context(), "_committed/"+name, "_manifests/"+name))
}

func TestEachFileOfASinkIsAddedOnce(t *testing.T) {
	inBoth(t, func(t *testing.T, at string) {
		w := newSink(t, at)
		w.commits() // there is no file to make a table of
		w.send("0-a", 2, 999_998, 1_000_000)
		w.send("1-b", 2)
		w.write("1-b", 4) // its manifest is yet to come
		w.want = w.want[:4]
		w.commits("--max-files", "1")
		if left, moved := w.keys("_manifests/"), w.keys("_committed/"); len(left) > 0 || len(moved) != 4 {
			t.Errorf("manifests %q are left, and %q moved", left, moved)
		}
		w.bringBack("0-a-999998.json")
		w.send("0-a", 1_000_002)
		w.commits()
		before := w.table().MetadataLocation()
		if w.commits(); w.table().MetadataLocation() != before {
			t.Error("without new files, the table has changed")
		}
		later := iceberg.GreaterThan(iceberg.Reference("window_start"), iceberg.Timestamp(noon.UnixMicro()))
		if all, none := w.files(table.WithRowFilter(later.Negate())), w.files(table.WithRowFilter(later)); len(all) != 5 || len(none) > 0 {
			t.Errorf("filters read %d and %d files, want 5 and 0", len(all), len(none))
		}
	})
}

func TestOfTwoCommittersWithTheSameFilesOneLoses(t *testing.T) {
	w := newSink(t, t.TempDir())
	w.send("0-a", 2)
	for round := range 2 { // with a table that has no snapshot, and with one that has
		var raced atomic.Bool
		w.setFault(func(rw http.ResponseWriter, r *http.Request, catalog http.Handler) {
			if isCommit(r) && !raced.Swap(true) {
				if status, said := w.once(); status != 0 {
					t.Errorf("the faster one: %s", said)
				}
			}
			catalog.ServeHTTP(rw, r)
		})
		if w.commits(); !raced.Load() {
			t.Fatal("no race")
		}
		w.set(table.CommitNumRetriesKey, "4")
		w.send("0-a", 4+2*round)
	}
}

func TestACommitWhoseAnswerIsLostIsNotRepeated(t *testing.T) {
	w := newSink(t, t.TempDir())
	for i, reaches := range []bool{true, false} {
		w.send("0-a", 2+2*i)
		w.setFault(func(rw http.ResponseWriter, r *http.Request, catalog http.Handler) {
			if !isCommit(r) {
				catalog.ServeHTTP(rw, r)
				return
			}
			if reaches {
				catalog.ServeHTTP(httptest.NewRecorder(), r)
			}
			rw.WriteHeader(http.StatusGatewayTimeout)
		})
		w.refuses("commit: ")
		w.fault.Store(nil)
		w.commits()
	}
}

func page(address, name string) (string, error) {
	answer, err := http.Get("http://" + address + name)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	return string(text), err
}

func awaitPage(t *testing.T, address, name, pattern string) {
	t.Helper()
	await(t, func() error {
		if text, err := page(address, name); !regexp.MustCompile(pattern).MatchString(text) {
			return fmt.Errorf("%s lacks %s: %v\n%s", name, pattern, err, text)
		}
		return nil
	})
}

func TestACommitterOutlastsACatalogThatIsDownAndSaysSo(t *testing.T) {
	w := newSink(t, t.TempDir())
	token, address := filepath.Join(t.TempDir(), "token"), port.Address(port.For(t))
	must(t, os.WriteFile(token, []byte("old-secret\n"), 0o600))
	w.setFault(func(rw http.ResponseWriter, _ *http.Request, _ http.Handler) {
		rw.WriteHeader(http.StatusServiceUnavailable)
	})
	p, said := w.daemon("--every", "50ms", "--max-files", "16", "--http", address, "--secret", "token=file:"+token)
	for n := range 50 {
		w.send("0-a", 2+2*n)
	}
	awaitPage(t, address, "/healthz", "files wait: connect to the Iceberg catalog")
	awaitPage(t, address, "/metrics", `(?s)watershed_iceberg_behind_seconds{table="\w+.rows"} .*watershed_iceberg_failures_total\S+ [1-9]`)

	w.setFault(func(rw http.ResponseWriter, r *http.Request, catalog http.Handler) {
		if r.Header.Get("Authorization") == "Bearer new-secret" {
			catalog.ServeHTTP(rw, r)
		} else {
			http.Error(rw, `{"error": {"message": "who is it?", "type": "NotAuthorizedException", "code": 401}}`, http.StatusUnauthorized)
		}
	})
	awaitPage(t, address, "/healthz", "who is it")
	must(t, os.WriteFile(token, []byte("new-secret\n"), 0o600))
	awaitPage(t, address, "/healthz", "^ok")
	must(t, w.complete())
	awaitPage(t, address, "/metrics", `(?s)commits_total\S+ 4\n.*files_total\S+ 50\n.*rows_total\S+ 50\n`)

	p.Signal(syscall.SIGTERM)
	if err := p.Err(); err != nil || strings.Contains(said.String(), "-secret") || !strings.Contains(said.String(), "all files again") {
		t.Errorf("it ends with %v:\n%s", err, said)
	}
}

func TestACatalogThatHangsIsGivenUp(t *testing.T) {
	w := newSink(t, t.TempDir())
	w.setFault(func(_ http.ResponseWriter, r *http.Request, _ http.Handler) { <-r.Context().Done() })
	w.refuses("deadline exceeded", "--timeout", "100ms")
}

func TestTheCursorOutlivesItsSnapshot(t *testing.T) {
	w := newSink(t, t.TempDir())
	w.send("0-a", 2, 4)
	w.commits()
	w.change(func(tx *table.Transaction) error { // as a compaction does
		w.write("compacted", 2)
		err := tx.ReplaceDataFiles(t.Context(), w.want[:2], w.want[2:], nil)
		w.want = w.want[2:]
		return err
	})
	w.change(func(tx *table.Transaction) error {
		return tx.ExpireSnapshots(table.WithRetainLast(1), table.WithOlderThan(0))
	})
	if n := len(w.table().Metadata().Snapshots()); n != 1 {
		t.Fatalf("%d snapshots are left", n)
	}
	w.bringBack("0-a-000004.json")
	w.send("0-a", 6)
	w.commits()

	cursor := w.table().Properties()[commit.CursorProperty]
	w.change(func(tx *table.Transaction) error { return tx.RemoveProperties([]string{commit.CursorProperty}) })
	w.bringBack("0-a-000006.json")
	w.refuses("table has data, but no property watershed.cursor")
	w.set(commit.CursorProperty, `{"version":2}`)
	w.refuses("has format version 2")
	w.set(commit.CursorProperty, cursor)
	w.commits()
}

func TestFilesWaitWhileTheTableDoesNotFitThem(t *testing.T) {
	w := newSink(t, t.TempDir())
	number := 0
	send := func() {
		number += 2
		w.send("0-a", number)
	}
	alter := func(how func(*table.UpdateSchema) *table.UpdateSchema) {
		t.Helper()
		w.change(func(tx *table.Transaction) error {
			return how(tx.UpdateSchema(true, true, table.WithNameMapping(w.table().NameMapping()))).Commit() // as Spark and PyIceberg do
		})
		send()
	}
	add := func(name string, kind iceberg.Type, required bool) {
		t.Helper()
		alter(func(u *table.UpdateSchema) *table.UpdateSchema {
			return u.AddColumn([]string{name}, kind, "", required, nil)
		})
	}
	drop := func(name string) {
		t.Helper()
		alter(func(u *table.UpdateSchema) *table.UpdateSchema { return u.DeleteColumn([]string{name}) })
	}
	send()
	w.commits()
	add("note", iceberg.PrimitiveTypes.String, false)
	w.commits()
	alter(func(u *table.UpdateSchema) *table.UpdateSchema { return u.RenameColumn([]string{"n"}, "count") })
	w.commits()
	if read := w.files(table.WithRowFilter(iceberg.EqualTo(iceberg.Reference("count"), int64(0)))); len(read) > 0 {
		t.Errorf("%q have no bounds of the renamed column", read)
	}
	drop("count")
	w.refuses(`the files have the column "n" of type long`)
	add("n", iceberg.PrimitiveTypes.String, false)
	w.refuses(`column "n" is of type string, and the files have long`)
	drop("n")
	add("n", iceberg.PrimitiveTypes.Int64, true)
	w.refuses(`column "n" is required, and the files may have nulls`)
	drop("n")
	add("n", iceberg.PrimitiveTypes.Int64, false)
	add("more", iceberg.PrimitiveTypes.Int64, true)
	w.refuses(`column "more" is required, and the files lack it`)
	drop("more")
	w.commits()

	w.change(func(tx *table.Transaction) error {
		return tx.UpdateSpec(true).AddField("n", iceberg.BucketTransform{NumBuckets: 4}, "bucket").Commit()
	})
	send()
	w.commits()
	if read := w.files(table.WithRowFilter(iceberg.EqualTo(iceberg.Reference("n"), noon.UnixMicro()))); len(read) != len(w.want) {
		t.Errorf("a filter on the new partitioning reads %d of %d files", len(read), len(w.want))
	}
}

func TestAPathFillsOneTableAndCanFillItAgain(t *testing.T) {
	w := newSink(t, t.TempDir())
	w.send("0-a", 2)
	w.commits()
	w.send("0-a", 4)
	w.refuses("belong to another table", "--table", w.name[0]+".other")
	must(t, w.catalog.DropTable(t.Context(), w.name))
	w.refuses("move the files of")
	w.bringBack("0-a-000002.json")
	must(t, os.Remove(filepath.Join(w.url, "_watershed/iceberg.json")))
	w.commits()

	other := newSink(t, t.TempDir()) // of another region
	other.send("0-b", 2)
	w.want = append(w.want, other.want...)
	w.commits("--files", other.url)
}

func TestABadFileHoldsUpOnlyItsWriter(t *testing.T) {
	w := newSink(t, t.TempDir())
	w.send("0-a", 2, 4, 6)
	w.send("1-b", 2)
	all, bad := w.want, strings.TrimPrefix(w.want[1], "file://")
	must(t, os.Truncate(bad, 100))
	w.refuses("0-a-000003.parquet is damaged")
	w.want = []string{all[0], all[3]}
	must(t, w.complete())
	must(t, os.Remove(bad))
	w.refuses("0-a-000003.parquet is missing")
	w.want = append(w.want, all[2])
	w.commits("--skip-missing")
}

// forgetful is a place whose first listing of manifests misses one, as if that had appeared meanwhile.
type forgetful struct {
	place.Place
	misses string
}

func (f *forgetful) List(ctx context.Context, prefix, after string, each func(string) bool) error {
	return f.Place.List(ctx, prefix, after, func(key string) bool {
		if key == f.misses {
			f.misses = ""
			return true
		}
		return each(key)
	})
}

// commitAt makes one commit from a place at a time, and returns the table's cursor.
func (w *world) commitAt(p place.Place, now time.Time) source.Cursor {
	w.Helper()
	_, err := commit.Committer{Source: source.Sink{Options: source.Options{Place: p, Limit: 100}}, Table: w.name, Warn: w.Logf}.Commit(w.Context(), w.catalog, now)
	must(w, errors.Join(err, w.complete()))
	cursor, err := source.ParseCursor(w.table().Properties()[commit.CursorProperty])
	must(w, err)
	return cursor
}

func TestAManifestThatAListingMissesIsNotPassedOver(t *testing.T) {
	w := newSink(t, t.TempDir())
	w.send("0-a", 2)
	w.commits() // creating the table lists too
	w.send("0-a", 4, 6)
	w.commitAt(&forgetful{w.place, "_manifests/0-a-000004.json"}, noon)
}

func TestAWriterIsForgottenOnlyWhenNoManifestCanReturn(t *testing.T) {
	w := newSink(t, t.TempDir())
	w.send("0-gone", 2)
	w.send("1-killed", 2)
	const staged = "_watershed/staged/some-id/local/1-killed-000002"
	w.put(staged, nil)
	w.commitAt(w.place, noon)
	w.send("2-new", 2)
	if c := w.commitAt(w.place, noon.AddDate(1, 0, 0)); len(c.Writers) != 2 {
		t.Errorf("the cursor is %s", c)
	}
	w.bringBack("1-killed-000002.json")
	must(t, os.Remove(filepath.Join(w.url, staged)))
	w.commitAt(w.place, noon.AddDate(2, 0, 0))
	w.send("2-new", 4)
	if c := w.commitAt(w.place, noon.AddDate(3, 0, 0)); len(c.Writers) != 1 {
		t.Errorf("the cursor is %s", c)
	}
}

var kills = flag.Int("kills", 20, "how often a committer is killed; the catalog is killed every 20th time")

// Two committers run while files come. The moment of a kill follows a random request to the catalog, so that it falls into a commit on any machine.
func TestKillsOfCommittersAndCatalogLoseAndRepeatNothing(t *testing.T) {
	inBoth(t, func(t *testing.T, at string) {
		w := newSink(t, at)
		w.send("0-a", 2)
		w.commits()
		w.set(table.ManifestMinMergeCountKey, "5")
		w.set(table.CommitNumRetriesKey, "4")
		committing := make(chan struct{})
		w.setFault(func(rw http.ResponseWriter, r *http.Request, catalog http.Handler) {
			if isCommit(r) || strings.Contains(r.URL.Path, "/tables/") && rand.N(16) == 0 {
				clock.Wake(committing)
			}
			catalog.ServeHTTP(rw, r)
		})
		var running [2]*child.Process
		for n := range *kills {
			for i, p := range running {
				if p == nil || p.Ended() {
					running[i], _ = w.daemon("--every", "20ms", "--max-files", "2")
				}
			}
			for shard := range 3 {
				w.send(fmt.Sprintf("%d-w%d", shard, n/7), 2*n+2)
			}
			ctx, cancel := context.WithTimeout(t.Context(), patience)
			must(t, clock.Await(ctx, committing))
			cancel()
			clock.Sleep(t.Context(), rand.N(30*time.Millisecond))
			if n%20 == 10 {
				server.Kill()
			}
			running[rand.N(2)].Kill()
			catalogURL(t)
		}
		running[0].Kill()
		running[1].Kill()
		w.commits()
		t.Logf("%d files in %d snapshots", len(w.want), len(w.table().Metadata().Snapshots()))
	})
}
