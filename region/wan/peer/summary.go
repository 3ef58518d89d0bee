package peer

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	peerv1 "github.com/watershed-db/watershed/proto/watershed/peer/v1"
	"github.com/watershed-db/watershed/region/shard"
)

// ErrProtocol marks a peer's violation of the protocol.
var ErrProtocol = errors.New("replication protocol violation by the other region")

// Bounds of what a peer may tell.
const (
	maxGenerations = 1 << 16 // in the summaries of one stream
	maxRegions     = 1 << 10 // in one summary
	maxSources     = 1 << 16 // in one summary
	maxMillis      = 1<<48 - 1
)

// Summary is what a region tells its peers of one generation of a shard; its message is peerv1.Standing. It is immutable once it was
// handed out.
type Summary struct {
	Generation         crdt.GenerationID
	Points             Points // in another region's summary, a point may have only its watermark and mark, or just after a move its offset
	Horizon, Watermark int64
	Floor              int64           // the highest horizon that the region allows
	Sent               int64           // window end up to which it has sent all rows, as the shard's owner; else crdt.MinTime
	Shown              int64           // window end up to which any owner that it knows of may have sent rows
	Yielded            uint64          // see shard.State.Yielded
	Declared           []crdt.RegionID // regions whose sources it knows; sorted
	Idle               []crdt.Source   // sources of its own region that are idle at their Points; in order
	Through            int64           // the least shard.SourceState.Through of these, if the job is consistent; else 0

	from *shard.Generation // of the region's own summary
}

// summaryOf returns a shard's summary; the caller fills in the floor. old is the one before, or nil.
func summaryOf(st *shard.State, g *shard.Generation, self crdt.RegionID, old *Summary) *Summary {
	s := &Summary{Generation: g.ID, from: g, Horizon: g.Horizon, Watermark: g.Watermark, Floor: crdt.MinTime,
		Sent: sentOf(st, g), Shown: g.ShownByOwners(), Yielded: st.Yielded(g)}
	s.Declared = lists.Filter(g.Origins(), g.Declared)
	if old != nil && old.from == g {
		s.Points, s.Idle, s.Through = old.Points, old.Idle, old.Through
		return s
	}
	if old != nil {
		s.Points = old.Points
	}
	s.Points = pointsAfter(s.Points, g)
	for st := range g.Sources(self) {
		if !st.Idle {
			continue
		}
		if g.Plan.Consistent && (len(s.Idle) == 0 || st.Through < s.Through) {
			s.Through = st.Through
		}
		s.Idle = append(s.Idle, st.Source)
	}
	return s
}

// sentOf returns Summary.Sent.
func sentOf(st *shard.State, g *shard.Generation) int64 {
	if st.Owns() && st.EmitsAny(g) {
		return st.SentToAll(g)
	}
	return crdt.MinTime
}

func (s *Summary) sameButFrontier(o *Summary) bool {
	return s.Horizon == o.Horizon && s.Watermark == o.Watermark && s.Floor == o.Floor && s.Sent == o.Sent &&
		s.Shown == o.Shown && s.Through == o.Through && s.Yielded == o.Yielded && slices.Equal(s.Declared, o.Declared) && slices.Equal(s.Idle, o.Idle)
}

func (s *Summary) encode(moved crdt.Frontier) *peerv1.Standing {
	m := s.encodeHead()
	m.Frontier = crdt.AppendFrontier(nil, moved)
	m.Idle = lists.Map(s.Idle, func(src crdt.Source) []byte { return crdt.AppendSource(nil, src) })
	return m
}

// encodeHead encodes all that is not about single sources.
func (s *Summary) encodeHead() *peerv1.Standing {
	m := &peerv1.Standing{Generation: s.Generation[:], Horizon: s.Horizon, Floor: s.Floor, Watermark: s.Watermark, Yielded: s.Yielded, Through: s.Through}
	if s.Sent != crdt.MinTime {
		m.Sent = &s.Sent
	}
	if s.Shown != crdt.MinTime {
		m.Shown = &s.Shown
	}
	m.Declared = lists.Strings(s.Declared)
	return m
}

// decodeSummary decodes what a peer told of a generation. Points holds the sources that have moved. It fails with
// ErrProtocol.
func decodeSummary(m *peerv1.Standing) (*Summary, error) {
	s := &Summary{Horizon: m.GetHorizon(), Floor: m.GetFloor(), Watermark: m.GetWatermark(), Sent: crdt.MinTime, Shown: crdt.MinTime,
		Yielded: m.GetYielded(), Through: max(m.GetThrough(), 0)}
	if m.Sent != nil {
		s.Sent = m.GetSent()
	}
	if m.Shown != nil {
		s.Shown = m.GetShown()
	}
	switch {
	case len(m.GetGeneration()) != len(s.Generation):
		return nil, fmt.Errorf("%w: a replication progress message is rejected: the id of a job version has an invalid length of %d bytes. If this repeats, report a bug", ErrProtocol, len(m.GetGeneration()))
	case len(m.Declared) > maxRegions || len(m.Idle) > maxSources:
		return nil, fmt.Errorf("%w: a replication progress message is rejected: it lists %d regions (limit %d) and %d idle partitions (limit %d). If this repeats, report a bug", ErrProtocol, len(m.Declared), maxRegions, len(m.Idle), maxSources)
	}
	s.Generation = crdt.GenerationID(m.Generation)
	if m.Moves == nil || len(m.Frontier) > 0 {
		moved, err := crdt.DecodeFrontier(m.Frontier)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", ErrProtocol, err)
		}
		s.Points = PointsOf(moved)
	}
	for _, name := range m.Declared {
		region := crdt.RegionID(name)
		if err := region.Validate(); err != nil {
			return nil, fmt.Errorf("%w: %w", ErrProtocol, err)
		}
		s.Declared = append(s.Declared, region)
	}
	slices.Sort(s.Declared)
	for _, b := range m.Idle {
		src, err := crdt.DecodeSource(b)
		if err != nil {
			return nil, fmt.Errorf("%w: a replication progress message is rejected: the id of an idle partition can't be decoded. If this repeats, report a bug", ErrProtocol)
		}
		s.Idle = append(s.Idle, src)
	}
	slices.SortFunc(s.Idle, crdt.CompareSources)
	return s, nil
}

// peerSummaries holds the summaries that one peer has sent. It is not safe for concurrent use; the Summaries in it are immutable.
type peerSummaries struct {
	told     map[crdt.GenerationID]*Summary
	changed  map[originKey]uint64                // the peer's index at which what it told of an origin last changed
	numbered map[crdt.GenerationID][]crdt.Source // see teller

	tips   table.Tips // of tables; replaced, never changed
	tipsAt uint64     // the peer's index at which they were so
	tables tableHead  // told with them
}

// tableHead is what a shard tells of its tables beside their tips.
type tableHead struct {
	actor        table.Actor // under which the region writes; 0 for its member number
	floor, swept int64
}

// originKey names an origin of a generation.
type originKey struct {
	generation crdt.GenerationID
	origin     crdt.RegionID
}

func newPeerSummaries() *peerSummaries {
	return &peerSummaries{told: map[crdt.GenerationID]*Summary{}, changed: map[originKey]uint64{},
		numbered: map[crdt.GenerationID][]crdt.Source{}}
}

// takeTips records a peer's report on tables; nil means nothing new. It fails with ErrProtocol.
func (b *peerSummaries) takeTips(encoded []byte, index uint64, head tableHead) error {
	if len(encoded) == 0 {
		return nil
	}
	m, err := table.DecodeTips(encoded)
	if err != nil || min(head.floor, head.swept) < 0 || max(head.floor, head.swept) > maxMillis {
		return errors.Join(fmt.Errorf("%w: a corrupt message about table replication progress is rejected: it can't be decoded, or one of its timestamps (%d, %d) is outside 0 to %d ms. If this repeats, report a bug", ErrProtocol, head.floor, head.swept, int64(maxMillis)), err)
	}
	b.tips, b.tipsAt, b.tables = m, index, head
	return nil
}

// take adds what a peer told, at an index of its log. It fails with ErrProtocol.
func (b *peerSummaries) take(list []*peerv1.Standing, index uint64) error {
	for _, m := range list {
		s, err := decodeSummary(m)
		if err != nil {
			return err
		}
		old, whole := b.told[s.Generation], s.Points
		if old != nil {
			s.Points = old.Points.with(whole)
		}
		changed := whole.origins()
		if m.Moves == nil {
			b.numbered[s.Generation] = whole.sources
		} else {
			moved, err := s.takeShort(m, old, b.numbered[s.Generation])
			if err != nil {
				return err
			}
			changed = append(changed, moved...)
		}
		for _, region := range s.Declared {
			if old == nil || !slices.Contains(old.Declared, region) {
				changed = append(changed, region)
			}
		}
		for _, region := range changed {
			b.changed[originKey{s.Generation, region}] = index
		}
		b.told[s.Generation] = s
		if len(b.told) > maxGenerations || s.Points.Len() > maxSources {
			return fmt.Errorf("%w: a replication progress message is rejected: there are %d job versions (limit %d), and %d partitions in one job (limit %d). If this repeats, report a bug", ErrProtocol, len(b.told), maxGenerations, s.Points.Len(), maxSources)
		}
	}
	return nil
}

// summarizer computes the local shard's summaries for all streams. Its field every bounds how often it recomputes them. It is
// safe for concurrent use.
type summarizer struct {
	replica Replica
	every   time.Duration

	mu sync.Mutex
	summaries
	at         time.Time
	listFloors uint64                      // the index of the floors in list
	floors     map[crdt.GenerationID]int64 // replaced, never changed
	floorsAt   time.Time
	floorsFor  uint64
	bookmarks  []bookmark // the latest first
}

// summaries are those of all generations, in order.
type summaries struct {
	list    []*Summary
	index   uint64 // of the log, at which they were taken
	edition uint64 // rises whenever they are taken anew
}

// floorEvery is the interval between computations of floors that read stored cells, as those of sessions do. While a long session holds the horizon they
// read all, so they also take only one part in floorShare of the time.
const floorEvery, floorShare = 250 * time.Millisecond, 20

// current reports whether an edition of the summaries stays as it is until the shard changes.
func (t *summarizer) current(edition uint64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.edition == edition && t.index == t.replica.State().Index && t.listFloors == t.index
}

// summarize returns the summaries. They share what did not change with earlier ones.
func (t *summarizer) summarize() (summaries, error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	now, st := time.Now(), t.replica.State()
	if clock.SameInterval(t.at, now, t.every) || st.Index == t.index && t.listFloors == t.index {
		return t.summaries, nil
	}
	if err := t.takeFloors(now, st); err != nil {
		return summaries{}, err
	}
	last := map[crdt.GenerationID]*Summary{}
	for _, s := range t.list {
		last[s.Generation] = s
	}
	t.list = nil
	for _, g := range st.Generations() {
		if g.Regional() {
			continue
		}
		s := summaryOf(st, g, t.replica.Config().Self, last[g.ID])
		if floor, ok := t.floors[g.ID]; ok {
			s.Floor = floor
		}
		if old := last[g.ID]; old != nil && s.sameButFrontier(old) && s.from == old.from {
			s = old
		}
		t.list = append(t.list, s)
	}
	t.at, t.index, t.listFloors = now, st.Index, t.floorsFor
	t.edition++
	t.addBookmark(now, st.Tables().Tips)
	return t.summaries, nil
}

// invalidate makes the next call of tell recompute.
func (t *summarizer) invalidate() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.at, t.index = time.Time{}, 0
}

// allFloors returns the floors without the work of summaries, which a region without peers never needs.
func (t *summarizer) allFloors() (floors map[crdt.GenerationID]int64, current bool, err error) {
	t.mu.Lock()
	defer t.mu.Unlock()
	st := t.replica.State()
	err = t.takeFloors(time.Now(), st)
	return t.floors, t.floorsFor >= st.Index, err
}

// takeFloors computes the floors, if the shard has changed.
func (t *summarizer) takeFloors(now time.Time, st *shard.State) error {
	if t.floorsFor == st.Index {
		return nil
	}
	floors := map[crdt.GenerationID]int64{}
	for _, g := range st.Generations() {
		floor, ok := st.Floor(t.replica.Config(), g)
		if !ok {
			return t.readFloors(now)
		}
		floors[g.ID] = floor
	}
	t.floors, t.floorsFor = floors, st.Index
	return nil
}

// readFloors computes the floors from a snapshot, if they are due. That ends the store's active memtable, so it is done only where it has to be.
func (t *summarizer) readFloors(now time.Time) (err error) {
	if now.Sub(t.floorsAt) < floorEvery {
		return nil
	}
	snap, err := t.replica.Snapshot()
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, snap.Close()) }()
	floors := map[crdt.GenerationID]int64{}
	for _, g := range snap.Generations() {
		floors[g.ID], err = snap.Floor(g)
		if err != nil {
			return fmt.Errorf("floor of %s: %w", g.Name, err)
		}
	}
	t.floors, t.floorsFor, t.floorsAt = floors, snap.Index, now.Add(max(floorShare*time.Since(now)-floorEvery, 0))
	return nil
}
