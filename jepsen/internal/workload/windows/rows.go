package windows

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/stage"
	"github.com/watershed-db/watershed/jepsen/internal/stream"
	"github.com/watershed-db/watershed/jepsen/internal/verdict"
	"github.com/watershed-db/watershed/jepsen/oracle"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// placement knows the shard of each key that an answer has shown. So the checkers need not hash keys as the product does. It is
// safe for concurrent use.
type placement struct {
	mu     sync.Mutex
	shards map[string]uint32
}

// learn notes where rows are. A key stays on the shard where it was first seen, so its rows on another one are not expected.
func (p *placement) learn(rows []stream.Row) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.shards == nil {
		p.shards = map[string]uint32{}
	}
	for _, r := range rows {
		key := keyOf(r.Line)
		if _, known := p.shards[key]; !known {
			p.shards[key] = r.GetShard()
		}
	}
}

// on reports whether a key is known, and whether it may be on a shard.
func (p *placement) on(key string, shard uint32) (surely, maybe bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	at, known := p.shards[key]
	return known && at == shard, !known || at == shard
}

// keyOf returns the text that is the key of a printed row.
func keyOf(line string) string {
	_, key, _ := strings.Cut(line, `"key":{`)
	_, key, _ = strings.Cut(key, `":"`)
	key, _, _ = strings.Cut(key, `"`)
	return key
}

// withoutPads cuts the pad off the end of each large record. No job reads it, and the oracle would spend most of its time on it.
func withoutPads(logs []oracle.Partition) []oracle.Partition {
	for _, log := range logs {
		for i, r := range log.Records {
			if head, _, padded := bytes.Cut(r.Value, []byte(`,"pad":`)); padded {
				log.Records[i].Value = append(slices.Clip(head), '}')
			}
		}
	}
	return logs
}

// checkRows compares each shard's rows with what the oracle makes of the records below the shard's points. logs reach that far.
// It returns how many records the oracle has read.
func (c *checker) checkRows(a *answer, logs []oracle.Partition) (read int64) {
	var points stream.Offsets
	var result oracle.Result
	for _, shard := range a.Shards {
		if at := stream.Points(shard); points == nil || !maps.Equal(at, points) {
			var err error
			if result, err = a.job.oracle.RunTo(logs, at); err != nil {
				c.book.Undecided(verdict.Answers, fmt.Sprintf("the oracle fails on %s: %v", a.job.name, err))
				return read
			}
			points, read = at, read+result.Stats.Events
		}
		c.judge(verdict.Answers, a, shard, c.compareShard(a, shard, result.Rows))
	}
	return read
}

// compareShard compares a shard's rows with those of all that it must show.
func (c *checker) compareShard(a *answer, shard *watershedv1.ShardState, all []oracle.Row) error {
	got := lists.Filter(a.Rows, func(r stream.Row) bool { return r.GetShard() == shard.GetShard() })
	return stream.Compare(got, lists.Filter(all, func(r oracle.Row) bool {
		key := keyOf(string(r.Line))
		here, _ := c.placed.on(key, shard.GetShard())
		return here && (a.key == "" || a.key == key) && (r.Global || r.End > shard.GetHorizonMs() && (a.from == nil || r.Start >= *a.from))
	}))
}

// checkFinal compares an answer of all rows, at the ends of the logs, with the oracle's. Above the highest horizon it compares the
// whole, which also shows the order over all shards, and keys that no answer has had.
func (c *checker) checkFinal(a *answer, all []oracle.Row) {
	horizon := a.Shards[0].GetHorizonMs()
	for _, shard := range a.Shards {
		c.judge(verdict.Convergence, a, shard, c.compareShard(a, shard, all))
		horizon = max(horizon, shard.GetHorizonMs())
	}
	c.judge(verdict.Convergence, a, nil, stream.Compare(
		lists.Filter(a.Rows, func(r stream.Row) bool { return r.WindowEndMs == nil || r.GetWindowEndMs() > horizon }),
		lists.Filter(all, func(r oracle.Row) bool { return r.Global || r.End > horizon })))
}

// checkForm judges what an answer shows by itself. shards is how many the deployment has.
func (c *checker) checkForm(a *answer, shards int) {
	states := map[uint32]*watershedv1.ShardState{}
	for _, shard := range a.Shards {
		states[shard.GetShard()] = shard
	}
	if a.key != "" {
		shards = 1
	}
	if len(states) != shards || len(a.Shards) != shards {
		c.judge(verdict.Answers, a, nil, fmt.Errorf("it has the points of %d shards, not of %d", len(states), shards))
	}
	for _, r := range a.Rows {
		shard := states[r.GetShard()]
		if shard == nil {
			c.judge(verdict.Answers, a, nil, fmt.Errorf("it has no points for shard %d of row %s", r.GetShard(), r.Line))
			return
		}
		// docs/concepts/event-time.md: a window closes when the watermark reaches its end, and its rows are then complete.
		if closed := r.WindowEndMs != nil && r.GetWindowEndMs() <= shard.GetWatermarkMs(); r.GetComplete() != closed {
			c.judge(verdict.Complete, a, shard, fmt.Errorf("complete is %t in row %s", r.GetComplete(), r.Line))
			return
		}
	}
}

// judge records that a promise has held for a shard's part of an answer, or how it was violated. A nil shard stands for all.
func (c *checker) judge(p verdict.Promise, a *answer, shard *watershedv1.ShardState, err error) {
	if err == nil {
		c.book.Held(p, 1)
		return
	}
	where, records := a.String(), []string(nil)
	if shard != nil {
		where, records = fmt.Sprintf("%s, shard %d", where, shard.GetShard()), []string{describe(shard)}
	}
	if m := (*stage.Mismatch)(nil); errors.As(err, &m) {
		records = append(records, m.Records...)
	}
	c.book.ViolatedAt(a.end, p, fmt.Sprintf("%s: %v", where, err), append(records, a.job.file)...)
}

// describe returns a shard's state in one line.
func describe(shard *watershedv1.ShardState) string {
	return fmt.Sprintf("shard %d in %s: index %d, watermark %d, horizon %d, expired %d, unreachable %v, points %v", shard.GetShard(),
		shard.GetRegion(), shard.GetAppliedIndex(), shard.GetWatermarkMs(), shard.GetHorizonMs(), shard.GetExpired(), shard.GetMissing(),
		lists.Map(shard.GetPoints(), func(p *watershedv1.SourcePoint) string {
			return fmt.Sprintf("%s/%d@%d", p.GetRegion(), p.GetPartition(), p.GetOffset())
		}))
}
