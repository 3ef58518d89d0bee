package postgres_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/watershed-db/watershed/internal/captured"
	"github.com/watershed-db/watershed/internal/clock"
	server "github.com/watershed-db/watershed/jepsen/postgres"
)

// These tests stop their servers, or change them for all databases.

func TestASlotThatTheServerInvalidatesIsReplaced(t *testing.T) {
	w := newWorld(t, serve(t))
	a := w.capturing()
	a.stop()
	w.exec(`DELETE FROM orders WHERE id % 4 = 0`)
	w.admin(`ALTER SYSTEM SET max_slot_wal_keep_size = '1MB'`)
	w.admin(`SELECT pg_reload_conf()`)
	w.awaitRows(`SELECT pg_current_xact_id(), pg_switch_wal(); CHECKPOINT; SELECT wal_status`+ownSlots, "lost")
	a.start(orders)
	w.equal(orders)
}

// standbyWithSlot gives a standby all commits and a copy of the slot, as failover slots or Patroni do. It then no longer follows.
func (w *world) standbyWithSlot(standby *server.Server) {
	primary := w.server.Load()
	end := primary.Query(w, `SELECT pg_current_wal_lsn()`)
	w.await(func() string { return standby.Query(w, `SELECT 'it lags' WHERE pg_last_wal_replay_lsn() < '`+end+`'`) })
	standby.Query(w, `ALTER SYSTEM SET primary_conninfo = ''`)
	primary.Query(w, fmt.Sprintf(`COPY (SELECT WHERE false) TO PROGRAM 'cp -r pg_replslot %s'`, standby.Query(w, `SHOW data_directory`)))
	restart(w.T, standby)
}

func (w *world) failOver(standby *server.Server) {
	w.server.Load().Kill()
	standby.Query(w, `SELECT pg_promote()`)
	w.server.Store(standby)
}

func TestAPromotedStandbyThatLostCommitsGetsASnapshot(t *testing.T) {
	w := newWorld(t, serve(t))
	standby := w.server.Load().Standby(t)
	a := w.capturing()
	w.standbyWithSlot(standby)
	w.exec(`INSERT INTO orders SELECT n, n, 'lost' FROM generate_series(1000, 1100) n`)
	w.equal(orders)
	a.stop()
	w.failOver(standby)
	w.exec(`INSERT INTO orders VALUES (2000, 1, 'skipped'); CREATE TABLE beyond_the_cursor AS SELECT generate_series(1, 50000)`)
	w.awaitRows(`SELECT wal_status`+ownSlots, "reserved") // it looks healthy
	a.start(orders)
	w.equal(orders)
}

func TestAPromotedStandbyThatHasAllCommitsNeedsNoSnapshot(t *testing.T) {
	w := newWorld(t, serve(t))
	standby := w.server.Load().Standby(t)
	a := w.capturing()
	a.stop()
	w.exec(`DELETE FROM orders WHERE id % 4 = 0`)
	w.standbyWithSlot(standby)
	w.failOver(standby)
	w.exec(`UPDATE orders SET cents = 0`)
	a.start(orders)
	w.equal(orders)
	a.hasRead(orders, 500)
}

// A commit that waits for a synchronous standby is streamed, and not visible yet. A chunk would undo it.
func TestAChunkIsNoOlderThanTheStream(t *testing.T) {
	w := newWorld(t, serve(t)).withOrders()
	w.admin(`ALTER SYSTEM SET synchronous_standby_names = 'absent'`)
	w.admin(`SELECT pg_reload_conf()`)
	writer, a := w.connect(w.dsn("app", password)), w.region("a")
	w.await(func() string {
		return w.server.Load().Query(t, `SELECT 'not yet' WHERE current_setting('synchronous_standby_names') = ''`)
	})
	firstChunk, streamed := make(chan struct{}), make(chan struct{})
	a.fault = func(k *kafka) (fails, commits bool) {
		if len(k.topics[orders.Topic()]) > 0 && !clock.Closed(firstChunk) {
			close(firstChunk)
			<-streamed
		}
		return false, true
	}
	w.exec(`SET synchronous_commit = local; INSERT INTO orders SELECT n, n, '' FROM generate_series(501, 9000) n`)
	a.start(orders)
	<-firstChunk
	committing := clock.Beside(t.Context(), func(ctx context.Context) { _, _ = writer.Exec(ctx, `UPDATE orders SET cents = -1 WHERE id = 9000`) })
	defer committing()
	w.awaitRows(`SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`, "1")
	w.awaitRows(`SELECT sent_lsn = pg_current_wal_flush_lsn() FROM pg_stat_replication`, "t")
	close(streamed)
	w.await(func() string {
		if said := fmt.Sprint(a.Status()); !strings.Contains(said, "to become visible") && !strings.Contains(said, "streaming") {
			return said
		}
		return ""
	})
	w.admin(`SELECT pg_cancel_backend(pid) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`)
	w.awaitRows(`SELECT cents FROM orders WHERE id = 9000`, "-1")
	w.equal(orders)
}

func TestTransfersStayWholeWhileEverythingIsKilled(t *testing.T) {
	w := newWorld(t, serve(t))
	w.exec(`CREATE TABLE checking (id int PRIMARY KEY, cents int); CREATE TABLE savings (LIKE checking INCLUDING ALL);
		INSERT INTO checking SELECT n, 100 FROM generate_series(1, 700) n; INSERT INTO savings TABLE checking`)
	tables := []captured.Table{declare("checking", "id int", "cents int"), declare("savings", "id int", "cents int")}
	a := w.region("a")
	a.fault = func(*kafka) (fails, commits bool) { return rand.N(60) == 0, rand.N(2) == 0 }
	a.start(tables...)
	var transfers atomic.Int64
	stops := []func(){w.transfer(&transfers, "on"), w.transfer(&transfers, "off")}
	for round := range 12 {
		before := transfers.Load()
		w.await(func() string {
			if _, whole := replay(tables[0], a.kafka); transfers.Load() < before+100 || (round%2 == 0 && !whole) {
				return fmt.Sprint("no progress: ", a.Status())
			}
			return ""
		})
		switch round % 4 {
		case 0, 2:
			a.Snapshot([]string{tables[0].Topic(), tables[1].Topic()})
		case 1:
			restart(t, w.server.Load())
		case 3:
			a.stop()
			a.start(tables...)
		}
	}
	for _, stop := range stops {
		stop()
	}
	w.equal(tables...)
	if whole := w.checkTotals(a.kafka, tables, 140_000); whole < 20 {
		t.Errorf("only %d ends of transactions were whole", whole)
	}
}

// transfer moves money, and changes an account's key, until stop is called.
func (w *world) transfer(done *atomic.Int64, synchronous string) (stop func()) {
	return clock.Beside(w.Context(), func(ctx context.Context) {
		for range clock.Rounds(ctx, 20*time.Millisecond) {
			conn, err := pgx.Connect(ctx, w.dsn("app", password)+"?synchronous_commit="+synchronous)
			for ; err == nil && clock.Sleep(ctx, 5*time.Millisecond); done.Add(1) {
				_, err = conn.Exec(context.Background(), fmt.Sprintf(`UPDATE savings SET cents = cents + %d WHERE id = %d;
					UPDATE checking SET cents = cents - %[1]d, id = -id WHERE abs(id) = %[3]d`, rand.N(50), 1+rand.N(700), 1+rand.N(700)))
			}
			if conn != nil {
				conn.Close(context.Background())
			}
		}
	})
}

// checkTotals checks the sum of the tables at each end of a transaction at which a consistent view would show them, and counts those.
func (w *world) checkTotals(k *kafka, tables []captured.Table, want int) (whole int) {
	replicas, unread, announced := map[string]*replica{}, map[string][]record{}, map[string]string{}
	for _, t := range tables {
		replicas[t.Topic()], unread[t.Topic()] = &replica{versions: map[string]version{}}, k.records(t.Topic())
	}
	for _, end := range k.records(shop.Topic()) {
		for _, a := range end.Tables {
			announced[a.Topic] = max(announced[a.Topic], a.Position)
		}
		total, isWhole := 0, true
		for topic, t := range replicas {
			for ; len(unread[topic]) > 0 && unread[topic][0].Source.Position <= announced[topic]; unread[topic] = unread[topic][1:] {
				if r := unread[topic][0]; r.Source.Time > end.Time {
					w.Fatalf("a record at %d is announced at %d", r.Source.Time, end.Time)
				}
				t.apply(unread[topic][0])
			}
			isWhole = isWhole && t.isWhole(announced[topic])
			for _, row := range t.rows() {
				cents, _ := strconv.Atoi(string(row["cents"]))
				total += cents
			}
		}
		if isWhole && total != want {
			w.Fatalf("at %v the total is %d", announced, total)
		} else if isWhole {
			whole++
		}
	}
	return whole
}
