package feeding

import (
	"flag"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/base/backlog"
	"github.com/watershed-db/watershed/region/shard"
)

func TestShardsInTheMiddleOfAFeedAreReplacedInOnePass(t *testing.T) {
	l := usualLimits
	l.chunk = tiny.chunk
	r := filled(t, fileOf(table, `sources: [{stage: in, key: [v]}], select: {g: g}`), l)
	for k := range 60 {
		r.put(0, 2000, k, 0, 100+k)
	}
	r.flush()
	r.carry = func(_ keyspace.ShardID, _ *shard.Feed, apply func()) error {
		apply()
		return errLost
	}
	r.clock = r.clock.Add(time.Second)
	f := r.feeders[0][0]
	if _, err := r.step(f); err == nil {
		t.Fatal("no answer is lost")
	}
	r.carry = nil
	r.restart(0)
	f = r.feeders[0][0]
	before, dirty := r.rowsFed(), f.in(f.c.Replica.State()).Outbox.Pending
	for f.in(f.c.Replica.State()).Outbox.Pending > 0 {
		r.clock = r.clock.Add(time.Second)
		_, err := r.step(f)
		r.must(err)
	}
	if read := r.rowsFed() - before; read != dirty {
		t.Errorf("it reads %d rows, and has %d", read, dirty)
	}
	r.pass(time.Minute)
	r.check()
}

func TestOnlyTheOwnShardIsReplacedWhereTheNextKeyIsTheSame(t *testing.T) {
	for key, want := range map[string]int{"k": 1, "k, g": 3} {
		r := filled(t, fileOf(table, `sources: [{stage: in, key: [`+key+`]}], select: {v: v}`), usualLimits)
		for k := range 60 {
			r.put(0, 2000, k, 3, k)
		}
		r.flush()
		r.restart(0)
		replaced := map[keyspace.ShardID]bool{}
		r.carry = func(to keyspace.ShardID, f *shard.Feed, apply func()) error {
			if apply(); len(f.Replace) > 0 {
				replaced[to] = true
			}
			return nil
		}
		if r.pass(time.Minute); len(replaced) != want {
			t.Errorf("by %s, a new leader replaces on the shards %v", key, replaced)
		}
		r.check()
	}
}

func TestACostlyRoundOfAGlobalStageWaitsForTheEndOfABacklog(t *testing.T) {
	r := newRegionOfRounds(t, 1, fileOf("{"+summed+"{global: true}}", sums), usualLimits)
	r.put(0, 1000, 0, 0, 1)
	r.pass(time.Minute)
	f := r.feeders[0][0]
	f.schedule.rest = backlog.Rest{} // as in a first backfill. A job that has been live rests only briefly
	r.put(0, 2000, 0, 0, 1)
	r.flush()
	r.tick = 400 * time.Millisecond // so the round takes a while
	for f.in(f.c.Replica.State()).Outbox.Pending > 0 {
		_, err := r.step(f)
		r.must(err)
	}
	r.tick = 0
	for minute := range int64(3) {
		r.put(0, 60_000*(1+minute), 0, 0, 1)
		if got := r.pass(400 * time.Millisecond); got.added != 0 {
			t.Errorf("minute %d of the backlog sends %+v", minute, got)
		}
	}
	if got := r.pass(2 * backlog.Period); got.added != 1 {
		t.Errorf("after the backlog it sends %+v", got)
	}
	r.check()
}

func TestOneMoreRecordOfABusyKeyIsOneRowForAnyLeader(t *testing.T) {
	for _, join := range []string{joinOf(events, upserts, "join: {}"), joinOf(events, events, "join: {type: full}, window: {global: true}")} {
		r := newRegion(t, 3, fileOf(join, sums), usualLimits)
		r.put(1, 1000, 7, 0, 1)
		for i := range int64(2000) {
			r.put(0, 1000*i, 7, 0, 0)
		}
		r.pass(time.Minute)
		for i, fault := range []func(keyspace.ShardID){func(keyspace.ShardID) {}, r.elect, r.restart} {
			before := r.rowsFed()
			r.put(0, 5000, 7, 0, 0)
			r.flush()
			for _, id := range keyspace.Shards(3) {
				fault(id)
			}
			if got := r.pass(time.Second); got.replaced != 0 || r.rowsFed()-before != 1 {
				t.Errorf("%s: after fault %d it reads %d rows, and sends %+v", join, i, r.rowsFed()-before, got)
			}
		}
		r.check()
	}
}

func TestAnUpdateOfADimensionStreamsAndANewLeaderSendsOnlyTheRest(t *testing.T) {
	const rows = 600
	r := newRegion(t, 3, fileOf(joinOf(events, upserts, "join: {}"), `sources: [{stage: in}], select: {v: v}`),
		limits{flush: 4000, chunk: 4000, held: 8000, keys: 8, spans: 3})
	r.put(1, 1000, 7, 0, 1)
	for i := range int64(rows) {
		r.put(0, 1000*i, 7, 0, 0)
	}
	r.pass(time.Minute)
	r.put(1, 2000, 7, 0, 2)
	r.flush()
	r.sent = traffic{}
	r.carry = func(_ keyspace.ShardID, _ *shard.Feed, apply func()) error {
		if apply(); r.sent.added > rows/2 {
			return errLost
		}
		return nil
	}
	from := keyspace.ShardOf(crdt.Int(7).AppendKey(nil), 3)
	if _, err := r.step(r.feeders[from][0]); err == nil || r.sent.added >= rows {
		t.Fatalf("the round does not break off: %+v", r.sent)
	}
	first := r.sent
	r.carry = nil
	r.elect(from)
	if rest := r.pass(time.Minute); first.added+rest.added != rows || first.replaced+rest.replaced != 0 {
		t.Errorf("it sends %+v, and then %+v", first, rest)
	}
	r.check()
}

var factRows = flag.Int("facts", 4000, "how many rows one update changes in TestAnUpdateOfManyRowsIsReadAsItIsSentWhileOtherJobsGoOn")

func TestAnUpdateOfManyRowsIsReadAsItIsSentWhileOtherJobsGoOn(t *testing.T) {
	l := usualLimits
	for _, limit := range []*int{&l.flush, &l.chunk, &l.held} { // a million rows meet the usual ones
		*limit = *limit * *factRows / 1e6
	}
	r := newRegion(t, 1, fileOf(joinOf(events, upserts, "join: {}"), byKey), l)
	r.put(1, 1000, 7, 0, 1)
	for i := range int64(*factRows) {
		if r.put(0, i, 7, 0, 0); i%10_000 == 0 {
			r.flush()
		}
	}
	r.pass(time.Minute)
	other := r.beside("{name: b, retention: forever, window: {global: true}, sources: [{topic: c, " + events + ", aggregates: {n: count()}}]}")
	feeds, largest := 0, 0
	r.carry = func(_ keyspace.ShardID, f *shard.Feed, apply func()) error {
		if apply(); len(f.Deltas) == 0 {
			return nil
		}
		feeds++
		largest = max(largest, len(shard.Encode(f)))
		other.put(0, 1000, 0, 0, 0)
		other.flush()
		if got, _ := other.outcome(); !slices.Equal(got, []string{fmt.Sprintf("[%d]", feeds)}) {
			t.Errorf("after %d Feeds the other job has %s", feeds, got)
		}
		return nil
	}
	before := r.rowsFed()
	r.put(1, 2000, 7, 0, 2)
	sent := r.pass(time.Minute)
	read := int(r.rowsFed() - before)
	t.Logf("it reads %d rows, and sends %+v in %d Feeds of up to %d bytes", read, sent, feeds, largest)
	// A round that gathers more than limits.held replaces.
	if read != *factRows || sent.added != *factRows || sent.replaced > 0 || feeds*l.chunk < 2*l.held || largest > l.chunk {
		t.Errorf("it does not stream within %+v", l)
	}
	r.check()
}

func TestLateVersionsCostTheRowsThatTheyChange(t *testing.T) {
	r := newRegion(t, 1, fileOf(joinOf(events, upserts, "join: {type: left, lookup: b}"), byKey), usualLimits)
	for i := range 1001 {
		r.put(0, 1000*int64(i), i%100, 0, 0)
	}
	r.put(1, 1000_000, -1, 0, 0)
	r.pass(time.Minute)
	before := r.rowsFed()
	for k := range 400 {
		r.put(1, 700_000, 99+k, 0, 1)
	}
	if got := r.pass(time.Second); got.replaced != 0 || r.rowsFed()-before != 3 {
		t.Errorf("it reads %d rows, and sends %+v", r.rowsFed()-before, got)
	}
	r.check()
}
