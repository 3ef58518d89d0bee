package postgres

import (
	"testing"

	"github.com/watershed-db/watershed/crdt"
	server "github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestASweepReachesAGlobalWindowAndIsNeverPutAside(t *testing.T) {
	d := empty(t, server.Serve(t))
	global := func(key string, revision uint64) rows.Row {
		row := emittest.Typed(0, revision, crdt.Text(key), crdt.Int(1), crdt.Text(key))
		row.Start, row.End = crdt.MinTime, crdt.MaxTime
		return row
	}
	spec := emittest.Staged(t, "window: {global: true}", "sinks: ["+out+"]")
	sweep := emit.NewSweep(spec.Stage, crdt.MinTime, crdt.MaxTime, 7)
	d.must(d.send(spec, global("stale", 6), global("new", 7)))
	d.must(d.send(spec, sweep))
	d.want("SELECT k FROM out", "new")

	spec = emittest.Staged(t, "window: {global: true}", "sinks: [{postgres: {target: db, table: versions, mode: append}}]")
	d.must(d.send(spec, global("new", 7)))
	d.query("ALTER TABLE versions ALTER k SET NOT NULL")
	d.refused(d.send(spec, sweep), "with null key and value columns", "drop NOT NULL")
	d.query("ALTER TABLE versions ALTER k DROP NOT NULL")
	d.must(d.send(spec, sweep))
	d.want("SELECT extract(year FROM window_end AT TIME ZONE 'UTC') FROM versions WHERE sweep IS NOT NULL", "9999")
}
