package postgres

import (
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/watershed-db/watershed/internal/lists"
	server "github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

// countRoundTrips makes nodes connect through a proxy, and returns its count.
func (d *database) countRoundTrips() *atomic.Int64 {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	d.must(err)
	var trips atomic.Int64
	var relays sync.WaitGroup
	d.Cleanup(func() {
		l.Close()
		relays.Wait()
	})
	relays.Go(func() {
		for client, err := l.Accept(); err == nil; client, err = l.Accept() {
			backend, err := net.Dial("tcp", d.server.Addr())
			if err != nil {
				client.Close()
				continue
			}
			relays.Go(func() {
				defer backend.Close()
				_, _ = io.Copy(backend, client)
			})
			relays.Go(func() {
				defer client.Close()
				relayResponses(client, backend, &trips)
			})
		}
	})
	d.connectAs(fmt.Sprintf("postgres://postgres:%s@%s/postgres?sslmode=disable", server.Password, l.Addr()))
	return &trips
}

// relayResponses counts the responses to statements. It leaves out logins and pings, whose number depends on timing.
func relayResponses(client io.Writer, backend io.Reader, trips *atomic.Int64) {
	const commandComplete, readyForQuery = 'C', 'Z'
	var header [5]byte
	for previous := byte(0); ; previous = header[0] {
		if _, err := io.ReadFull(io.TeeReader(backend, client), header[:]); err != nil {
			return
		}
		if header[0] == readyForQuery && previous == commandComplete {
			trips.Add(1)
		}
		if _, err := io.CopyN(client, backend, int64(binary.BigEndian.Uint32(header[1:]))-4); err != nil {
			return
		}
	}
}

// With a round trip of 80 ms and four connections, a node makes 50 round trips a second.
func TestATakeoverOfManyShardsTakesFewRoundTrips(t *testing.T) {
	const shards, toPrepare = 32, 15
	d := empty(t, server.Serve(t))
	spec := emittest.Spec(t, "key: {k: string(k)}, aggregates: {n: count()}", "{postgres: {target: db, table: out, form: upsert}}")
	d.must(d.send(spec, count("0", 1)))
	spec.Region, spec.Epoch = "b", spec.Epoch+1

	trips, node := d.countRoundTrips(), d.opener()
	var ids []int
	for id := range shards {
		ids = append(ids, id)
	}
	onAllShards := func(what string, most int64, do func(id int) error) {
		d.must(errors.Join(lists.Concurrently(ids, do)...))
		if n := trips.Swap(0); n < shards || n > most {
			t.Errorf("%d round trips to %s, want %d to %d", n, what, shards, most)
		}
	}
	outlets := make([]emit.Outlet, shards)
	onAllShards("open", toPrepare+shards, func(id int) (err error) {
		spec := spec
		spec.Shard = uint32(id)
		if outlets[id], err = node.Open(t.Context(), spec); err == nil {
			t.Cleanup(outlets[id].Close)
		}
		return err
	})
	onAllShards("commit a cursor", 2*shards, func(id int) error { return outlets[id].Commit(t.Context(), "0") })
	onAllShards("commit rows", 3*shards, func(id int) error {
		return errors.Join(outlets[id].Write(t.Context(), []rows.Row{count(fmt.Sprint(id), 2)}), outlets[id].Commit(t.Context(), "1"))
	})
	d.want("SELECT count(*), min(n) FROM out", "32|2")
}

func TestAFailedWriteMakesTheNodeCheckItsTableAgain(t *testing.T) {
	d := empty(t, server.Serve(t))
	node, spec := d.opener(), emittest.Spec(t, counts, out)
	first, err := node.Open(t.Context(), spec)
	d.must(err)
	defer first.Close()
	d.query("ALTER TABLE out ALTER n TYPE real")
	spec.Shard++
	if err := emittest.Send(t, node, spec, "1", count("a", 1<<24+1)); err != nil {
		d.refused(err, "was altered")
	}
	d.must(emittest.Send(t, node, spec, "1", count("b", 1)))
	d.want("SELECT string_agg(k, ' ') FROM out", "b")
}

func TestAnOldOwnerThatOpensLeavesTheNewOnesTransactionAlone(t *testing.T) {
	d := empty(t, server.Serve(t))
	old := emittest.Spec(t, counts, out)
	spec := old
	spec.Epoch++
	o, err := d.opener().Open(t.Context(), spec)
	d.must(err)
	defer o.Close()
	d.must(o.Write(t.Context(), []rows.Row{count("a", 1)}))
	for _, old.Region = range []string{spec.Region, "b"} {
		if err := d.send(old); !errors.As(err, new(*emit.EpochError)) {
			t.Errorf("an old owner in %s: %v", old.Region, err)
		}
	}
	d.must(errors.Join(o.Commit(t.Context(), "1"), o.Commit(t.Context(), "2")))
}
