package emission

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/phrases"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/region/shard"
)

// maxContents bounds the rows that are remembered of a sink.
const maxContents = 1 << 20

// maxRetracted bounds the retractions that a runner remembers.
const maxRetracted = 1 << 12

// errNoReader says that a sink's rows can't be read back.
var errNoReader = errors.New("the sink may get duplicate rows, because this region runs on an old copy of its state: this kind of sink can't be read back to find out which rows it already has")

// errTooMany says that a sink holds more rows than are remembered.
var errTooMany = errors.New("the sink may get duplicate rows, because this region runs on an old copy of its state: the sink has too many rows for this node to remember which ones are already written")

// sinkContents is what a generation's first sink holds. A region whose state is an old copy needs it, because it does not know
// what it has sent since. Nil holds nothing. While it exists the sink's cursor is SinkAhead, so the shard's next leader reads
// the sink too.
type sinkContents struct {
	rows map[rowID]rank
	most int
	// after is the window end up to which no rows are remembered, last that of the latest one.
	after, last int64
	// retracting is which of these rows the last batch retracts, and batch is its cursor. They count once the sink has that batch.
	retracting map[rowID]rank
	batch      cursor
}

// rowID names a row of a generation: its window's bounds, and a hash of the JSON of its key.
type rowID struct {
	start, end int64
	key        [8]byte
}

// rank orders what was sent of one row.
type rank struct {
	epoch, revision uint64
	final           uint8 // 1 for a complete row or one that is taken back
}

func (v rank) compare(o rank) int {
	return cmp.Or(cmp.Compare(v.epoch, o.epoch), cmp.Compare(v.revision, o.revision), cmp.Compare(v.final, o.final))
}

func rankOf(epoch, revision uint64, final bool) rank {
	v := rank{epoch: epoch, revision: revision}
	if final {
		v.final = 1
	}
	return v
}

// add remembers a row. What the state lacks is of the latest windows: where there are too many rows, those of the earliest go.
func (t *sinkContents) add(row rowID, v rank) {
	last, known := t.rows[row]
	if !known && len(t.rows) >= t.most && row.end > t.after {
		t.evict()
	}
	if row.end > t.after && (!known || v.compare(last) > 0) {
		t.rows[row], t.last = v, max(t.last, row.end)
	}
}

// evict drops the rows of the earlier half, and all others of the last window of it.
func (t *sinkContents) evict() {
	ends := make([]int64, 0, len(t.rows))
	for row := range t.rows {
		ends = append(ends, row.end)
	}
	slices.Sort(ends)
	t.after = ends[(len(ends)-1)/2]
	maps.DeleteFunc(t.rows, func(row rowID, _ rank) bool { return row.end <= t.after })
}

// ofOtherShard reports whether the JSON of a row's key is that of another shard. One with text that JSON can't hold may be of any.
func ofOtherShard(c *shard.Config, object []byte) bool {
	var key []byte
	tokens := json.NewDecoder(bytes.NewReader(object))
	tokens.UseNumber()
	for n := 0; ; n++ {
		token, err := tokens.Token()
		if err != nil {
			return err == io.EOF && !bytes.Contains(key, []byte("\ufffd")) && keyspace.ShardOf(key, c.Shards) != c.Shard
		}
		if n == 0 || n%2 == 1 { // braces and names
			continue
		}
		value := crdt.Null()
		switch v := token.(type) {
		case bool:
			value = crdt.Bool(v)
		case string:
			value = crdt.Text(v)
		case json.Number:
			if i, err := v.Int64(); err == nil {
				value = crdt.Int(i)
			} else if f, err := v.Float64(); err == nil {
				value = crdt.Float(f)
			}
		}
		key = value.AppendKey(key)
	}
}

// readBack keeps a region whose state is an old copy from repeating a version that its sink has. It reports whether it could
// read which those are. Otherwise the rows must come under a higher epoch than last, that of the sink's cursor.
func (r *runner) readBack(ctx context.Context, st *shard.State, g *shard.OutletView, last uint64) (bool, error) {
	if g.EveryRegion() {
		last = 0 // its epoch is not this region's to raise
	}
	outlet := r.outlet.Sink()
	if r.spec.Selects() { // a record's key does not name its row
		outlet = nil
	}
	t, err := readContents(ctx, outlet, r.e.c.Replica.Config(), g)
	switch {
	case err == nil:
		r.logger.Warn("the region's state is an old copy: rows that its sink has are left out", "job", g.Name)
	case ctx.Err() != nil:
		return false, err
	case last == uint64(st.Epoch()) && r.e.owner != nil:
		if err := r.renew(ctx, st); err != nil {
			return false, fmt.Errorf("this region's state is older than the rows in the sink: %w", err)
		}
		return false, errRenewed
	default:
		r.logger.Warn("the region's state is an old copy: resending rows that the sink may already have", "job", g.Name, "error", phrases.ForLog(r.logger, err))
	}
	r.contents = t
	return err == nil, nil
}

// errRenewed ends a step that has raised the epoch.
var errRenewed = errors.New("writing the shard's rows to the sink restarts under a new epoch (leader term); this is not a failure, and no action is needed")

// renew makes the region own the shard by a higher epoch, so that the rows which it sends again are new versions.
func (r *runner) renew(ctx context.Context, st *shard.State) error {
	if err := r.e.owner.Raise(ctx, st.Epoch()); err != nil {
		return fmt.Errorf("%w: it can't begin a new epoch: %w", errNoQuorum, err)
	}
	return nil
}

// readContents returns what the sinks hold of a shard's rows of a generation.
func readContents(ctx context.Context, outlet emit.Outlet, c *shard.Config, g *shard.OutletView) (*sinkContents, error) {
	sink, ok := outlet.(emit.Reader)
	if !ok {
		return nil, errNoReader
	}
	t := &sinkContents{rows: map[rowID]rank{}, most: maxContents, after: g.Horizon, last: g.Horizon} // up to there the shard has nothing that it could send
	err := sink.Sent(ctx, func(row emit.Sent) {
		if row.End > t.after && !ofOtherShard(c, row.Key) {
			t.add(rowID{row.Start, row.End, hashKey(row.Key)}, rankOf(row.Epoch, row.Revision, row.Final))
		}
	})
	if err == nil && t.after > g.Horizon {
		err = errTooMany
	}
	return t, err
}

// knows reports whether the sink holds any version of a row.
func (t *sinkContents) knows(row rowID) bool {
	if t == nil {
		return false
	}
	_, ok := t.rows[row]
	return ok
}

// has reports whether the sink holds a row with this rank or a higher one.
func (t *sinkContents) has(row rowID, v rank) bool {
	return t.knows(row) && v.compare(t.rows[row]) <= 0
}

// begin starts the batch next. The sink's cursor says whether it has the retractions of the batch before.
func (t *sinkContents) begin(sink, next cursor) {
	if t == nil {
		return
	}
	if sink.N == t.batch.N && sink.Index == t.batch.Index {
		maps.Copy(t.rows, t.retracting)
	}
	t.retracting, t.batch = map[rowID]rank{}, next
}

// admit reports whether the batch is to send a version: not if the sink has it, or this batch. It notes retractions, because every scan
// retracts the hidden rows that the sink holds, also those that were retracted as dirty rows or by an earlier scan.
func (t *sinkContents) admit(row rowID, v rank, retracted bool) bool {
	if t.has(row, v) || t.retracting[row] == v {
		return false
	}
	if retracted && t.knows(row) {
		t.retracting[row] = v
	}
	return true
}

// obsolete reports whether the shard has sent all that the sink held, and nothing of it can change any more.
func (t *sinkContents) obsolete(g *shard.OutletView) bool {
	return t != nil && g.Settled(g.Outbox.Sent(), g.Points()) >= t.last
}
