package postgres

import (
	"context"
	"sync/atomic"
	"testing"
	"time"

	server "github.com/watershed-db/watershed/jepsen/postgres"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

type steps struct{ atomic.Int64 }

func (s *steps) Step() { s.Add(1) }

// An owner hands its shards over once its writes have made no progress for some time.
func TestAWriteThatFailsIsNoProgress(t *testing.T) {
	d, made := empty(t, server.Serve(t)), new(steps)
	spec := emittest.Spec(t, textCounts, out)
	d.must(d.send(spec, count("a", 1)))
	d.query(trigger("BEFORE INSERT", "IF NEW.n = 2 THEN PERFORM pg_sleep(60); END IF; RETURN NEW"))
	spec.Steps = made
	o, err := d.opener().Open(t.Context(), spec)
	d.must(err)
	defer o.Close()
	d.must(o.Write(t.Context(), []rows.Row{count("a", 1)}))
	ctx, cancel := context.WithTimeout(t.Context(), 200*time.Millisecond)
	defer cancel()
	if err := o.Write(ctx, []rows.Row{count("b", 2)}); err == nil || made.Load() != 1 {
		t.Errorf("a write and one that hangs count as %d steps: %v", made.Load(), err)
	}
}
