package postgres_test

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"

	"github.com/watershed-db/watershed/internal/clock"
	server "github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/capture/capturetest"
)

// These tests stop their servers, or change them for all databases.

func TestASlotThatTheServerInvalidatesIsReplaced(t *testing.T) {
	w := newWorld(t, serve(t))
	a := w.capturing()
	a.Stop()
	w.exec(`DELETE FROM orders WHERE id % 4 = 0`)
	w.admin(`ALTER SYSTEM SET max_slot_wal_keep_size = '1MB'`)
	w.admin(`SELECT pg_reload_conf()`)
	w.awaitRows(`SELECT pg_current_xact_id(), pg_switch_wal(); CHECKPOINT; SELECT wal_status`+ownSlots, "lost")
	a.Start(orders)
	w.equal(orders)
}

// After an upgrade or a restore from a dump, the server has another system identifier. Its slot has the old name, and could begin at the cursor.
func TestAnotherServerGetsASnapshot(t *testing.T) {
	w, other := newWorld(t, serve(t)), serve(t)
	a := w.capturing()
	a.Stop()
	slot := w.admin(`SELECT slot_name` + ownSlots)[0]
	other.Query(t, `CREATE DATABASE `+w.Deployment+` OWNER app`)
	w.server.Store(other)
	w.exec(`SELECT pg_create_logical_replication_slot('` + slot + `', 'pgoutput')`)
	w.withOrders().exec(`DELETE FROM orders WHERE id % 4 = 0; CREATE PUBLICATION ` + w.name() + ` FOR TABLE orders;
		CREATE TABLE beyond_the_cursor AS SELECT generate_series(1, 50000)`)
	a.Start(orders)
	w.equal(orders)
}

// standbyWithSlot gives a standby all commits and a copy of the slot, as failover slots or Patroni do. It then no longer follows.
func (w *world) standbyWithSlot(standby *server.Server) {
	primary := w.server.Load()
	end := primary.Query(w, `SELECT pg_current_wal_lsn()`)
	w.Await(func() string { return standby.Query(w, `SELECT 'it lags' WHERE pg_last_wal_replay_lsn() < '`+end+`'`) })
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
	a.Stop()
	w.failOver(standby)
	w.exec(`INSERT INTO orders VALUES (2000, 1, 'skipped'); CREATE TABLE beyond_the_cursor AS SELECT generate_series(1, 50000)`)
	w.awaitRows(`SELECT wal_status`+ownSlots, "reserved") // it looks healthy
	a.Start(orders)
	w.equal(orders)
}

func TestAPromotedStandbyThatHasAllCommitsNeedsNoSnapshot(t *testing.T) {
	w := newWorld(t, serve(t))
	standby := w.server.Load().Standby(t)
	a := w.capturing()
	a.Stop()
	w.exec(`DELETE FROM orders WHERE id % 4 = 0`)
	w.standbyWithSlot(standby)
	w.failOver(standby)
	w.exec(`UPDATE orders SET cents = 0`)
	a.Start(orders)
	w.equal(orders)
	a.HasRead(orders, 500)
}

// A commit that waits for a synchronous standby is streamed, and not visible yet. A chunk would undo it.
func TestAChunkIsNoOlderThanTheStream(t *testing.T) {
	w := newWorld(t, serve(t)).withOrders()
	w.admin(`ALTER SYSTEM SET synchronous_standby_names = 'absent'`)
	w.admin(`SELECT pg_reload_conf()`)
	writer, a := w.connect(w.dsn("app", password)), w.Region("a")
	w.Await(func() string {
		return w.server.Load().Query(t, `SELECT 'not yet' WHERE current_setting('synchronous_standby_names') = ''`)
	})
	firstChunk, streamed := make(chan struct{}), make(chan struct{})
	a.Fault = func(k *capturetest.Kafka) (fails, commits bool) {
		if len(k.Topics[orders.Topic()]) > 0 && !clock.Closed(firstChunk) {
			close(firstChunk)
			<-streamed
		}
		return false, true
	}
	w.exec(`SET synchronous_commit = local; INSERT INTO orders SELECT n, n, '' FROM generate_series(501, 9000) n`)
	a.Start(orders)
	<-firstChunk
	committing := clock.Beside(t.Context(), func(ctx context.Context) { _, _ = writer.Exec(ctx, `UPDATE orders SET cents = -1 WHERE id = 9000`) })
	defer committing()
	w.awaitRows(`SELECT count(*) FROM pg_stat_activity WHERE wait_event = 'SyncRep'`, "1")
	w.awaitRows(`SELECT sent_lsn = pg_current_wal_flush_lsn() FROM pg_stat_replication`, "t")
	close(streamed)
	w.Await(func() string {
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
	w.PlayTransfers(capturetest.Transfers{
		Total:           140_000,
		Run:             []func(context.Context, *atomic.Int64){w.transfer("on"), w.transfer("off")},
		RestartDatabase: func() { restart(t, w.server.Load()) },
		Equal:           w.equal,
	})
}

// transfer moves money, and changes an account's key, until ctx ends.
func (w *world) transfer(synchronous string) func(context.Context, *atomic.Int64) {
	return func(ctx context.Context, done *atomic.Int64) {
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
	}
}
