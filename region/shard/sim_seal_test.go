package shard

import (
	"flag"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/long"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/seals"
)

var sealSeeds = flag.String("sim.seal.seeds", "0:150", "first and one past the last seed of TestSurvivingRecordsCountOnceThroughSimulatedSeals")

// This test plays the deployments of TestRegionsMatchTheirLogsAndConvergeUnderSimulatedFaults with logs that are made again, or cut and written again, while everything else
// continues. Their sources are sealed: proposed by any region, by two at once, with answers that are lost, with and without the region whose
// log it is. In the end every record that is still there is absorbed once, or lies where the seal says that some are given up, what a region
// had taken when it agreed is there, and all regions hold the same.
func TestSurvivingRecordsCountOnceThroughSimulatedSeals(t *testing.T) {
	long.Test(t, "it plays many random histories")
	lo, hi, _ := strings.Cut(*sealSeeds, ":")
	from, err1 := strconv.Atoi(lo)
	to, err2 := strconv.Atoi(hi)
	if err1 != nil || err2 != nil || from >= to {
		t.Fatalf("-sim.seal.seeds %q is not FROM:TO", *sealSeeds)
	}
	stats := map[string]int{}
	for seed := from; seed < to; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			w := newWorld(t, uint64(seed), stats)
			defer w.close()
			s := &simSeals{w: w, begun: map[crdt.Source]crdt.Point{}, broken: map[crdt.Source]*simBreak{}, least: map[crdt.Source][]int64{},
				given: map[crdt.Source]bool{}}
			w.seals, w.unclean = s, false
			if x := w.rng.IntN(len(w.names)); x > 0 && len(w.names) > 2 {
				s.isolate(x)
			}
			for range w.rng.IntN(600) + 150 {
				if w.chance(0.2) {
					s.step()
				} else {
					w.step()
				}
			}
			s.finish()
		})
	}
	if testing.Verbose() {
		t.Log(stats)
	}
}

// isolate cuts a region off before any other one has heard of its sources. It reads them, the others seal one, and when it is back its
// shards may no longer hold what they had told of them.
func (s *simSeals) isolate(x int) {
	w, src := s.w, crdt.Source{Region: s.w.names[x], Topic: "events"}
	away := map[[2]int]bool{}
	for y := range w.names {
		away[[2]int{min(x, y), max(x, y)}] = x != y
	}
	w.cuts = maps.Clone(away)
	for range w.rng.IntN(300) + 100 {
		w.step()
	}
	w.cuts, w.down = away, -1
	w.tellReach()
	if s.breakOff(src); !s.sealable(0, src) {
		return
	}
	b := &simBallot{log: src, asked: map[int]bool{}, least: make([]int64, len(w.shards[0]))}
	for !b.HasMajority(len(w.names)) {
		s.ask(b, w.rng.IntN(len(w.names)))
	}
	s.enter(b)
	w.cuts = map[[2]int]bool{}
	if w.chance(0.5) {
		for _, sh := range w.shards[x] {
			s.tell(sh)
			sh.base = uint64(len(sh.raft))
		}
	}
	w.tellReach()
}

// simSeals is what a world has of logs that break off. A nil one has none.
type simSeals struct {
	w       *world
	ids     int
	begun   map[crdt.Source]crdt.Point // where later incarnations begin
	broken  map[crdt.Source]*simBreak
	ballots []*simBallot
	quiet   [2]*simShard
	given   map[crdt.Source]bool    // sealed logs of which one state had more that another one replaced
	least   map[crdt.Source][]int64 // by shard: what a region that agreed had taken of a sealed log
}

// simBreak is a log that is no longer the one that was read: from an offset on it holds other records. A mirror is taken to notice it.
type simBreak struct {
	remade bool
	from   int64
	log    simLog // what it holds from there on
	over   bool   // it is read as the next incarnation
}

// simBallot is a seal that a region has proposed.
type simBallot struct {
	catalog.Ballot
	by    int
	log   crdt.Source
	asked map[int]bool // and their answers came
	least []int64
}

func (s *simSeals) number() int {
	if s == nil {
		return 0
	}
	s.ids++
	return s.ids
}

func (s *simSeals) first(src crdt.Source) crdt.Point {
	if s != nil && src.Incarnation > 0 {
		return s.begun[src]
	}
	return crdt.FirstPoint(src, 0)
}

func (s *simSeals) broke(src crdt.Source) bool { return s != nil && s.broken[src] != nil }

// held reports whether a region takes no more of a source.
func (s *simSeals) held(x int, src crdt.Source) bool {
	return s != nil && slices.ContainsFunc(s.w.shards[x], func(sh *simShard) bool { return sh.m.State().Seals().Frozen(src) })
}

// passes reports whether a shard skips what it refused of a peer's log: it waits for no seal, and the records are beyond one, or the
// peer itself has given them up for another region's state.
func (s *simSeals) passes(sh, y *simShard, to []crdt.SourcePoint) bool {
	return s != nil && !sh.m.State().Seals().AwaitsSeal() && (y.behind(to) ||
		slices.ContainsFunc(to, func(sp crdt.SourcePoint) bool { return sh.m.State().Seals().Frozen(catalog.LogOf(sp.Source)) }))
}

// kept returns up to where a shard's log may be cut: a region that is cut off keeps it, within a bound that is not come to here. Past it two
// regions of which each has more of another sealed log could only lose something.
func (s *simSeals) kept(sh *simShard, at uint64) uint64 {
	if s != nil {
		for _, list := range s.w.shards {
			if other := list[sh.shard]; other != sh {
				at = min(at, other.cursor[sh.region])
			}
		}
	}
	return at
}

// produce appends records to the current incarnation of a log that has broken off.
func (s *simSeals) produce(src crdt.Source, n int) bool {
	b := s.broken[src]
	switch {
	case b == nil:
		return false
	case b.over:
		src.Incarnation++
		s.w.produce(src, n)
		return true
	}
	for range n {
		b.log = append(slices.Clip(b.log), s.w.record(src, max(b.log.end(), b.from)))
	}
	return true
}

func (s *simSeals) catalog() *catalog.Catalog { return s.w.shards[0][0].m.State().Catalog() }

// step does one thing about logs that break off.
func (s *simSeals) step() {
	w := s.w
	x, src := w.rng.IntN(len(w.names)), w.all[w.rng.IntN(len(w.all))]
	switch w.rng.IntN(12) {
	case 0:
		if w.chance(0.3) {
			s.breakOff(src)
		}
	case 1, 2:
		if s.sealable(x, src) {
			s.ballots = append(s.ballots, &simBallot{by: x, log: src, asked: map[int]bool{}, least: make([]int64, len(w.shards[0]))})
		}
	case 3, 4, 5, 6:
		if len(s.ballots) > 0 {
			s.ask(s.ballots[w.rng.IntN(len(s.ballots))], w.rng.IntN(len(w.names)))
		}
	case 7, 8:
		if len(s.ballots) > 0 {
			i := w.rng.IntN(len(s.ballots))
			if s.enter(s.ballots[i]) && w.chance(0.8) { // else its answer is lost, and it is entered again
				s.ballots = slices.Delete(s.ballots, i, i+1)
			}
		}
	case 9:
		s.begin(src)
	default:
		s.tell(w.shards[x][w.rng.IntN(len(w.shards[x]))])
	}
}

// breakOff makes a topic again, or cuts a log below where its own region has taken it.
func (s *simSeals) breakOff(src crdt.Source) {
	w, x := s.w, s.w.region(src)
	log, far := w.copies[x][src], int64(0)
	for _, sh := range w.shards[x] {
		st, _ := sh.generation().SourceState(src)
		far = max(far, st.Point.Offset)
	}
	i := max(0, len(log)-1-w.rng.IntN(8))
	if s.broken[src] != nil || len(log) == 0 || log[i].off >= far {
		return
	}
	b := &simBreak{remade: w.chance(0.5)}
	if !b.remade {
		b.from = w.end(src, log[:i])
		w.copies[x][src] = slices.Clone(log[:i])
	} else {
		w.copies[x][src] = nil
	}
	s.broken[src] = b
	w.stats["broken"]++
}

// sealable reports whether an operator would propose a seal in region x: the source is stopped, or its region is gone.
func (s *simSeals) sealable(x int, src crdt.Source) bool {
	w, origin := s.w, s.w.region(src)
	return s.broken[src] != nil && s.catalog().Seal(src) == nil && x != w.down &&
		(w.stopped[simStop{origin, src}] || !w.up(x, origin))
}

// ask has a region take what its copy of the log holds, promise to take no more, and say where it stands. The answer may be lost.
func (s *simSeals) ask(b *simBallot, y int) {
	w := s.w
	if !w.up(b.by, y) || b.asked[y] || s.catalog().Seal(b.log) != nil {
		return
	}
	if y != w.region(b.log) && !s.held(y, b.log) {
		s.takeCopy(y, b.log)
	}
	var answer []catalog.ShardPoint
	least := slices.Clone(b.least)
	for i, sh := range w.shards[y] {
		sh.submit(&seals.Freeze{Log: b.log})
		if st, ok := sh.generation().SourceState(b.log); ok {
			answer = append(answer, catalog.ShardPoint{Shard: keyspace.ShardID(i), Generation: w.gen, SourcePoint: crdt.SourcePoint{Source: b.log, Point: st.Point}})
			least[i] = max(least[i], st.Point.Offset)
		}
	}
	if w.chance(0.2) {
		return
	}
	b.Add(answer)
	b.asked[y], b.least = true, least
}

// takeCopy has a region's shards take all that its copy of a log holds.
func (s *simSeals) takeCopy(y int, src crdt.Source) {
	w := s.w
	var shards []int
	for i := range w.shards[y] {
		shards = append(shards, i)
	}
	if !w.known(y, shards, src) {
		return
	}
	k := w.newWorker(y, []crdt.Source{src}, shards)
	for k.read(src) {
	}
	for _, i := range shards {
		if k.flush(i, false); len(w.net) > 0 && w.net[len(w.net)-1].worker == k {
			w.deliver(len(w.net) - 1)
		}
	}
}

// enter has the catalog take a seal that enough regions agree on. It reports whether one stands.
func (s *simSeals) enter(b *simBallot) bool {
	w, origin := s.w, s.w.region(b.log)
	if !b.HasMajority(len(w.names)) || !w.up(b.by, 0) {
		return false
	}
	seal := catalog.Seal{Log: b.log, First: catalog.Undecided}
	for y, name := range w.names {
		if !b.asked[y] {
			seal.Silent = append(seal.Silent, name)
		}
	}
	if w.up(b.by, origin) {
		seal.First = s.broken[b.log].from
	}
	seal.Ends, seal.Whole = b.Ends(func(crdt.GenerationID) keyspace.ShardRange { return keyspace.AllShards(len(w.shards[0])) })
	if len(seal.Ends) == 0 {
		w.stats["sealed unheard of"]++
	}
	owner := w.shards[0][0]
	if res := owner.submit(&catalog.SealLog{Epoch: uint64(owner.m.State().Epoch()), Seal: seal}); res.Code == Applied {
		s.least[b.log] = b.least
	}
	return true
}

// begin has a region decide where its log goes on behind a seal.
func (s *simSeals) begin(src crdt.Source) {
	w, x, seal, b := s.w, s.w.region(src), s.catalog().Seal(src), s.broken[src]
	if seal == nil || b.over || !w.up(x, 0) {
		return
	}
	first, ok := seal.Begins(0, b.remade)
	if !ok { // an operator says it
		next := *seal
		next.First = b.from
		w.shards[0][0].submit(&catalog.SealLog{Epoch: uint64(w.shards[0][0].m.State().Epoch()), Seal: next})
		return
	}
	begins := seal.Begin(w.gen, src, first)
	next := begins.Source
	s.begun[next], w.skew[next], b.over = begins.Point, w.skew[src], true
	w.history[next] = map[crdt.Hash]simLog{}
	for i := range len(b.log) + 1 {
		w.history[next][w.chain(next, b.log[:i])] = b.log[:i:i]
	}
	w.copies[x][next] = b.log
	w.all = append(w.all, next)
	w.stats["goes on"]++
}

// tell brings a shard up to the catalog, and to the first points that its region has decided.
func (s *simSeals) tell(sh *simShard) {
	w := s.w
	for _, c := range sh.m.State().Untold(s.catalog()) {
		if w.up(sh.region, 0) {
			sh.submit(c)
		}
	}
	c := &AddSources{Generation: w.gen, Origin: w.names[sh.region]}
	for _, src := range w.all {
		if w.region(src) == sh.region {
			c.Sources = append(c.Sources, crdt.SourcePoint{Source: src, Point: s.first(src)})
		}
	}
	slices.SortFunc(c.Sources, func(a, b crdt.SourcePoint) int { return crdt.CompareSources(a.Source, b.Source) })
	if g := sh.generation(); !g.Declared(c.Origin) || len(g.SourceStates(c.Origin)) < len(c.Sources) {
		sh.submit(c)
	}
}

// replaced reports whether an origin of the shard was replaced: what was taken beyond a seal may have been sent, and as many other records
// have come since.
func (s *simSeals) replaced(sh *simShard) bool {
	g := sh.generation()
	return s != nil && slices.ContainsFunc(g.Origins(), func(region crdt.RegionID) bool { return g.Copy(region) > 0 })
}

// alone reports whether a shard has taken all of another one's log, so that only its state can bring more.
func (s *simSeals) alone(sh, y *simShard) bool { return s != nil && s.quiet == [2]*simShard{sh, y} }

// gaveUp notes what a state lacks that has replaced another one, since that had less of another sealed log. It takes two logs that are
// sealed, and two regions of which each had more of one.
func (s *simSeals) gaveUp(before, after crdt.Frontier) {
	for src, p := range before {
		if s.catalog().Seal(src) != nil && after[src].Offset < p.Offset {
			s.given[src] = true
			s.w.stats["given up"]++
		}
	}
}

// compare takes what a peer has of sealed logs and no command brings: it is nobody's to work.
func (s *simSeals) compare(sh, y *simShard, theirs *Snapshot, now bool) (moved bool) {
	if s == nil {
		return false
	}
	s.quiet = [2]*simShard{sh, y}
	defer func() { s.quiet = [2]*simShard{} }()
	g := theirs.Generation(s.w.gen)
	for _, origin := range g.Origins() {
		var to []crdt.SourcePoint
		for _, st := range g.SourceStates(origin) {
			to = append(to, crdt.SourcePoint{Source: st.Source, Point: st.Point})
		}
		before := sh.generation().Points()
		if g.Declared(origin) && (!sh.generation().Declared(origin) || sh.behind(to)) {
			sh.bring(y, origin, to, now)
		}
		moved = moved || !maps.Equal(before, sh.generation().Points())
	}
	return moved
}

// finish ends all faults, has an operator seal what is left, drains, and demands what TestSurvivingRecordsCountOnceThroughSimulatedSeals says.
func (s *simSeals) finish() {
	w := s.w
	w.down = -1
	clear(w.cuts)
	w.tellReach()
	for _, src := range slices.Clone(w.all) {
		if s.broken[src] == nil {
			continue
		}
		for tries := 0; s.catalog().Seal(src) == nil; tries++ {
			w.need(tries < 100, "%v can't be sealed", src)
			b := &simBallot{by: 0, log: src, asked: map[int]bool{}, least: make([]int64, len(w.shards[0]))}
			for y := range w.names {
				s.ask(b, y)
			}
			s.enter(b)
		}
		w.eachShard(s.tell)
		for range 2 {
			s.begin(src)
		}
		w.need(s.broken[src].over, "%v does not go on", src)
	}
	w.eachShard(s.tell)
	w.need(w.drain(), "does not converge: %v of %v", w.points(), w.all)
	w.eachShard(func(sh *simShard) {
		w.check(sh)
		first := w.shards[0][sh.shard]
		w.need(maps.Equal(sh.generation().Points(), first.generation().Points()), "%s stands elsewhere than %s: %v", sh.name(), first.name(), w.points())
		w.need(sh.generation().Horizon == first.generation().Horizon, "%s: the horizons differ after the drain", sh.name())
		w.checkPair(sh, first)
	})
	for _, sh := range w.shards[0] {
		s.account(sh)
	}
}

func (w *world) points() (out []string) {
	w.eachShard(func(sh *simShard) {
		out = append(out, fmt.Sprintf("\n%s:", sh.name()))
		for src, p := range sh.generation().Points() {
			out = append(out, fmt.Sprintf("%v=%d", src, p.Offset))
		}
	})
	return out
}

// account demands that a shard has every record once that still exists, but for those that a seal gives up.
func (s *simSeals) account(sh *simShard) {
	w, has := s.w, map[int]crdt.Source{}
	for src, p := range sh.generation().Points() {
		for _, r := range w.history[src][p.Chain] {
			other, twice := has[r.id]
			w.need(!twice, "%s has record %d of %v twice, also by %v", sh.name(), r.off, src, other)
			has[r.id] = src
		}
	}
	for _, src := range w.all {
		whole := crdt.MaxTime
		if seal := s.catalog().Seal(src); seal != nil {
			whole = seal.Whole
			st, _ := sh.generation().SourceState(src)
			w.need(s.given[src] || st.Point.Offset >= s.least[src][sh.shard], "%s: a region had taken %v up to %d, and %d is left", sh.name(), src,
				s.least[src][sh.shard], st.Point.Offset)
		}
		for x := range w.names {
			for _, r := range w.copies[x][src] {
				_, ok := has[r.id]
				w.need(ok || r.off >= whole || s.given[src], "%s lacks record %d of %v, which region %d holds: all were said to be there up to %d", sh.name(),
					r.off, src, x, whole)
			}
		}
	}
}
