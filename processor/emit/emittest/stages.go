package emittest

import (
	"errors"
	"fmt"
	"slices"
	"testing"

	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/rows"
)

// stagedFile is a job with stages, whose rows have the columns of File. The verbs stand for more fields of its last stage, and for emit.
const stagedFile = `
name: contract
stages:
  counts:
    sources: [{topic: events, format: json, time: ts, key: {k: string(k)}, aggregates: {n: count()}}]
    window: {tumbling: 1m}
sources: [{stage: counts, key: [k], aggregates: {n: count(), note: last(k)}}]
%s
emit: {%s}
`

// Staged returns the spec of shard 3 of 8 for a job with stages, which has the key k and the values n and note. more has further lines
// of its file, and emitted the members of emit.
func Staged(t testing.TB, more, emitted string) emit.Spec {
	t.Helper()
	j, err := job.LoadJob("staged.yaml", fmt.Appendf(nil, stagedFile, more, emitted))
	if err != nil {
		t.Fatal(err)
	}
	spec := Spec(t, "key: [k], aggregates: {n: count()}", "{kafka: {topic: out}}")
	spec.Stage, spec.Sinks, spec.Shard, spec.Shards = j.Last(), j.Emit.Sinks, 3, 8
	return spec
}

func of(shard string, r Row) Row {
	r.Shard = shard
	return r
}

func sweeps(c *contract) {
	spec := Staged(c, "", "sinks: ["+c.Target.Sink+"]")
	neighbour := spec
	neighbour.Shard--
	swept := []Row{of("3/8", version(1, "stale", 5)), of("3/8", version(2, "stale", 6))}
	kept := []Row{of("3/8", version(0, "earlier", 5)), of("3/8", version(3, "later", 5)), of("2/8", version(1, "neighbour", 1)), of("3/8", version(2, "new", 7))}
	o := c.open(spec)
	c.must(c.send(o, "1", slices.Concat(swept, kept[:2])...))
	c.must(c.send(c.open(neighbour), "1", kept[2]))
	c.must(c.write(o, kept[3]))
	sweep := Row{End: swept[1].End, Sweep: kept[0].End, Epoch: epoch, Revision: 7, Retracted: true, Shard: "3/8"}
	c.must(o.Write(c.Context(), []rows.Row{emit.NewSweep(spec.Stage, sweep.Sweep, sweep.End, sweep.Revision)}))
	c.must(o.Commit(c.Context(), "2"))
	if !c.Current {
		kept = slices.Concat(kept, swept, []Row{sweep})
	}
	c.want(kept...)
}

func ownTargets(c *contract) {
	if !c.Shared {
		c.Skip("each region has its own target")
	}
	spec := Staged(c, "", "from: every-region, sinks: ["+c.Target.Sink+"]")
	first := of("3/8", version(0, "x", 5))
	c.must(c.send(c.open(spec), "1", first))
	theirs := spec
	theirs.Region = "b"
	if _, err := c.Opener().Open(c.Context(), theirs); !errors.Is(err, emit.ErrTaken) {
		c.Errorf("Open in a second region returns %v, want ErrTaken", err)
	}
	if trier, ok := c.Opener().(emit.Trier); ok {
		c.must(trier.Try(c.Context(), spec))
		if err := trier.Try(c.Context(), theirs); !errors.Is(err, emit.ErrTaken) {
			c.Errorf("Try in a second region returns %v, want ErrTaken", err)
		}
	}
	former := c.open(spec)
	c.wantCursor(former, "1")
	c.want(first)

	theirs.SharedTarget = true
	second := of("3/8", version(0, "y", 1))
	c.must(c.send(c.open(theirs), "1", second))
	if err := c.send(former, "2", of("3/8", version(0, "z", 6))); !errors.Is(err, emit.ErrFenced) {
		c.Errorf("after the owner has opened the target, its first writer gets %v, want ErrFenced", err)
	}
	former.Close()
	if _, err := c.Opener().Open(c.Context(), spec); !errors.Is(err, emit.ErrTaken) {
		c.Errorf("the first writer's next Open returns %v, want ErrTaken", err)
	}
	c.want(first, second)
}
