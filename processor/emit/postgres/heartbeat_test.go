package postgres

import (
	"context"
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/long"
	server "github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

func TestASilentWriterLosesItsLocksAndASlowOneKeepsThem(t *testing.T) {
	long.Test(t, "it waits for the server's timeout")
	d := empty(t, server.Serve(t))
	write := func(region, key string) *outlet {
		spec := emittest.Spec(t, counts, "{postgres: {target: db, table: out}}")
		spec.Region, spec.Shard = region, uint32(region[0])
		o, err := d.opener().Open(t.Context(), spec)
		d.must(err)
		t.Cleanup(o.Close)
		// The wait is shorter than any other timeout.
		ctx, cancel := context.WithTimeout(t.Context(), stepTimeout/2)
		defer cancel()
		d.must(o.Write(ctx, []rows.Row{count(key, 1)}))
		return o.(*outlet)
	}
	slow := write("a", "x")
	silent := write("b", "y")
	d.must(silent.beats.Stop(t.Context()))

	d.must(write("c", "y").Commit(t.Context(), "1"))
	for d.query("SELECT count(*) FROM pg_stat_activity WHERE state = 'idle in transaction' AND xact_start > now() - interval '7s'") != "0" {
		clock.Sleep(t.Context(), 100*time.Millisecond)
	}
	d.must(slow.Commit(t.Context(), "1"))
	if silent.Commit(t.Context(), "1") == nil {
		t.Error("the silent writer has committed")
	}
	d.want("SELECT string_agg(k, ' ' ORDER BY k) FROM out", "x y")
}
