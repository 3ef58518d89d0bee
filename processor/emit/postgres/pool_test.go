package postgres

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"golang.org/x/sync/errgroup"

	"github.com/watershed-db/watershed/internal/clock"
	server "github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

// manyTables closes a window of more tables than the node has connections, beside a locked table with as many shards.
func manyTables(d *database) {
	const shared, many = busyTables * connections, busyTables*connections + 4
	d.connectAs(d.server.DSN() + "?application_name=many")
	node := d.opener()
	open := func(table string, shard int) emit.Outlet {
		spec := emittest.Spec(d.T, counts, "{postgres: {target: db, table: "+table+"}}")
		spec.Shard = uint32(shard)
		o, err := node.Open(d.Context(), spec)
		d.must(err)
		d.Cleanup(o.Close)
		return o
	}
	var locked, others []emit.Outlet
	for i := range many {
		locked, others = append(locked, open("locked", i)), append(others, open(fmt.Sprint("t", i), 0))
	}
	send := func(outlets []emit.Outlet) *errgroup.Group {
		all := new(errgroup.Group)
		for i, o := range outlets {
			all.Go(func() error {
				if err := o.Write(d.Context(), []rows.Row{count(fmt.Sprint("k", i), 1)}); err != nil {
					return err
				}
				return o.Commit(d.Context(), "1")
			})
		}
		return all
	}
	holder, err := pgx.Connect(d.Context(), d.server.DSN())
	d.must(err)
	defer holder.Close(d.Context())
	_, err = holder.Exec(d.Context(), "BEGIN; LOCK locked")
	d.must(err)
	waiting := send(locked)
	for d.query(fmt.Sprintf("SELECT count(*) >= %d FROM pg_locks WHERE NOT granted", connections)) != "t" {
		clock.Sleep(d.Context(), 10*time.Millisecond)
	}
	d.must(send(others).Wait())
	d.want("SELECT count(*) FROM pg_locks WHERE NOT granted", strconv.Itoa(connections))
	_, err = holder.Exec(d.Context(), "COMMIT")
	d.must(err)
	d.must(waiting.Wait())
	d.want(fmt.Sprintf("SELECT count(*) BETWEEN %d AND %d FROM pg_stat_activity WHERE application_name = 'many'", connections, shared), "t")
	d.want("SELECT count(*) FROM locked", strconv.Itoa(many))
}

func TestAHangingWriteFailsAndASlowOneDoesNot(t *testing.T) {
	d := empty(t, server.Serve(t))
	spec, relay := emittest.Spec(t, textCounts, out), emittest.NewRelay(t, d.server.Addr())
	d.connectAs(strings.Replace(d.server.DSN(), d.server.Addr(), relay.Address, 1))
	d.refused(relay.Hangs(t, d.opener(), spec, count("a", 1)), "stopped responding")
	d.query(trigger("BEFORE INSERT", "PERFORM pg_sleep(4); RETURN NEW"))
	d.must(d.send(spec, count("b", 1)))
	d.want(keysAndNs, "a1 b1")
}

// A trial that waited for the writers would fail only in the owner's region, and so move the shards whenever the table is locked.
func TestATrialPassesWhileWritersHoldAllConnections(t *testing.T) {
	d := empty(t, server.Serve(t))
	d.connectAs(d.server.DSN() + "?pool_max_conns=1")
	node := d.opener()
	spec := emittest.Spec(t, counts, "{postgres: {target: db, table: out}}")
	o, err := node.Open(t.Context(), spec)
	d.must(err)
	defer o.Close()
	d.must(o.Write(t.Context(), []rows.Row{count("x", 1)}))
	ctx, cancel := context.WithTimeout(t.Context(), stepTimeout/2)
	defer cancel()
	d.must(node.(emit.Trier).Try(ctx, spec))
}
