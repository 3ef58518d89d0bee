package e2e

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"flag"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/internal/clock"
)

var soakFor = flag.Duration("soak.for", time.Minute, "how long wide rows change, and jobs are created and dropped")

const (
	soakNodes, soakShards = 3, 2
	// The nodes' memory and raft.log_bytes, in MiB.
	soakMemory, soakLog = 256, 4
	// soakRound is how often a job copies all documents and is dropped, and all pages change at once.
	soakRound                           = 20 * time.Second
	soakDocuments, soakPages, soakNotes = 2000, 1000, 100

	// What a node's disk may have in addition to the state, in MiB: each shard's log with its last segment, the files that the logs
	// share, and old versions of rows.
	soakResting = soakShards*(soakLog+4+8) + 24 + 16
	// soakWorking adds a copy of the documents in two stages, in the store, a snapshot and the log, for two rounds.
	soakWorking = soakResting + 2*3*2*20

	soakViews = `CREATE SOURCE hits (page BIGINT) WITH (format = 'json');
CREATE TABLE notes (id BIGINT PRIMARY KEY, body TEXT) WITH (format = 'json', envelope = 'debezium');
CREATE MATERIALIZED VIEW pages AS SELECT page, count(*)::text || repeat('x', 50000) AS body FROM hits GROUP BY page;
CREATE MATERIALIZED VIEW latest AS SELECT id, body FROM notes;`
	soakCopy = `CREATE TABLE documents (id BIGINT PRIMARY KEY, body TEXT) WITH (format = 'json', envelope = 'debezium');
CREATE MATERIALIZED VIEW %s AS SELECT id, body FROM documents;`
)

// soak is a region under a load that leaves nothing behind.
type soak struct {
	*dev
	t     *testing.T
	kafka *kgo.Client
}

// usage is what a node takes.
type usage struct{ residentMiB, peakMiB, diskMiB, goroutines, files int }

func (s *soak) usage(node int) (u usage) {
	region := s.Regions[east]
	u.residentMiB, u.peakMiB = residentMiB(s.t, region.PIDs[node])
	u.goroutines, u.files = int(metric(s.t, region.HTTP[node], "go_goroutines")), int(metric(s.t, region.HTTP[node], "process_open_fds"))
	blocks := map[uint64]int64{} // snapshots link the store's files
	_ = filepath.WalkDir(filepath.Join(s.dir, east, nodeName(east, node), "data"), func(path string, _ fs.DirEntry, _ error) error {
		if info, err := os.Stat(path); err == nil { // files go meanwhile
			stat := info.Sys().(*syscall.Stat_t)
			blocks[stat.Ino] = stat.Blocks
		}
		return nil
	})
	var sum int64
	for _, n := range blocks {
		sum += n
	}
	u.diskMiB = int(sum * 512 >> 20)
	return u
}

func (s *soak) file(text string) string {
	path := filepath.Join(s.t.TempDir(), "views.sql")
	noError(s.t, os.WriteFile(path, []byte(text), 0o600))
	return path
}

// produce writes n records to a topic.
func (s *soak) produce(ctx context.Context, topic string, n int, value func(i int) []byte) {
	records := make([]*kgo.Record, n)
	for i := range records {
		records[i] = &kgo.Record{Topic: topic, Value: value(i)}
	}
	if err := s.kafka.ProduceSync(ctx, records...).FirstErr(); err != nil && ctx.Err() == nil {
		s.t.Error(err)
	}
}

// wideChange returns a change event with a body of 10 kB that does not compress.
func wideChange(id int) []byte {
	body := make([]byte, 5000)
	rand.Read(body)
	return fmt.Appendf(nil, `{"op":"u","ts_ms":%d,"after":{"id":%d,"body":%q}}`, time.Now().UnixMilli(), id, hex.EncodeToString(body))
}

// subscribe passes the bodies of a view's rows to each, in the background, until stop is called.
func (s *soak) subscribe(node int, view string, each func(ctx context.Context, body []byte)) (stop func()) {
	return sync.OnceFunc(clock.Beside(s.t.Context(), func(ctx context.Context) {
		conn, err := pgx.Connect(ctx, "postgres://test@"+s.Regions[east].SQL[node])
		if err == nil {
			defer conn.Close(ctx)
			rows, _ := conn.Query(ctx, "SUBSCRIBE "+view, pgx.QueryResultFormats{pgx.TextFormatCode})
			defer rows.Close()
			for rows.Next() {
				each(ctx, rows.RawValues()[2])
			}
			err = rows.Err()
		}
		if ctx.Err() == nil {
			s.t.Errorf("the subscription to %s at node %d has ended: %v", view, node, err)
		}
	}))
}

func (s *soak) awaitRows(what string, got *atomic.Int64, want int) {
	s.t.Helper()
	await(s.t, settleWithin, what, func() (bool, string) { return got.Load() >= int64(want), fmt.Sprint(got.Load(), " of ", want) })
}

// round changes all pages, beside a subscriber that does not read. Then it creates a job, reads its rows, and drops it.
func (s *soak) round(n int, pages *atomic.Int64) {
	stuck := s.subscribe(0, "pages", func(ctx context.Context, _ []byte) { <-ctx.Done() })
	defer stuck()
	s.produce(s.t.Context(), "hits", soakPages, func(i int) []byte { return fmt.Appendf(nil, `{"page":%d}`, i) })
	s.awaitRows("the changed pages", pages, (n+1)*soakPages)
	stuck()

	name := fmt.Sprint("copy", n)
	s.apply(east, s.file(fmt.Sprintf(soakCopy, name)))
	var copied atomic.Int64
	stop := s.subscribe(n%soakNodes, name, func(context.Context, []byte) { copied.Add(1) })
	defer stop()
	s.awaitRows("the rows of "+name, &copied, soakDocuments)
	stop()
	s.until(east, "job", "delete", name)
}

// With -soak.for 30m it is the test for leaks.
func TestASoakStaysWithinMemoryAndDiskAndEndsWhereItBegan(t *testing.T) {
	binary(t)
	s := &soak{t: t, dev: startDev(t, t.TempDir(), "--regions", east, "--nodes", fmt.Sprint(soakNodes), "--shards", fmt.Sprint(soakShards),
		"--partitions", "1", "--memory", fmt.Sprint(soakMemory, "MiB"), "--log-bytes", fmt.Sprint(soakLog, "MiB"))}
	s.kafka = newTraffic(t, s.deployment, nil, "hits", "notes", "documents").clients[east]
	s.produce(t.Context(), "documents", soakDocuments, wideChange)
	s.produce(t.Context(), "notes", soakNotes, wideChange)
	s.apply(east, s.file(soakViews))

	var pages, notes atomic.Int64
	var round atomic.Pointer[string] // what the bodies of pages begin with
	round.Store(new("1x"))
	defer s.subscribe(0, "pages", func(_ context.Context, body []byte) {
		if strings.HasPrefix(string(body[:min(len(body), 10)]), *round.Load()) {
			pages.Add(1)
		}
	})()
	defer s.subscribe(1, "latest", func(context.Context, []byte) { notes.Add(1) })()
	s.awaitRows("the notes", &notes, soakNotes)
	defer clock.Beside(t.Context(), func(ctx context.Context) {
		for n := range clock.Rounds(ctx, time.Second/2) {
			s.produce(ctx, "notes", 1, func(int) []byte { return wideChange(n % soakNotes) })
		}
	})()

	var empty, warm [soakNodes]usage
	for node := range soakNodes {
		empty[node] = s.usage(node)
	}
	began := time.Now()
	for n := range clock.Rounds(t.Context(), soakRound) {
		if t.Failed() || time.Since(began) >= *soakFor {
			break
		}
		round.Store(new(fmt.Sprint(n+1, "x")))
		s.round(n, &pages)
		for node := range soakNodes {
			u := s.usage(node)
			if n == 0 {
				warm[node] = u
			}
			if t.Logf("round %d, node %d: %+v", n, node, u); u.peakMiB > soakMemory || u.diskMiB > empty[node].diskMiB+soakWorking {
				t.Errorf("it may take %d MiB of memory, and %d of disk", soakMemory, empty[node].diskMiB+soakWorking)
			}
		}
	}
	for node := range soakNodes {
		await(t, settleWithin, fmt.Sprintf("node %d to end near %+v, with the disk of %+v", node, warm[node], empty[node]), func() (bool, string) {
			u := s.usage(node)
			return u.diskMiB <= empty[node].diskMiB+soakResting && u.goroutines <= warm[node].goroutines*5/4 && u.files <= warm[node].files*3/2,
				fmt.Sprintf("%+v", u)
		})
		t.Logf("node %d began with %+v, and ends with %+v", node, empty[node], s.usage(node))
	}
}
