package peer

import (
	"slices"
	"time"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/table"
	"github.com/watershed-db/watershed/internal/lists"
)

// A shard keeps maxBookmarks, at least bookmarkEvery apart. Together they span an election in another region.
const maxBookmarks, bookmarkEvery = 3, 5 * time.Second

// bookmark is what a shard had at an index of its log. A puller that has all of it needs nothing up to that index. So a new leader,
// which has no cursor, need not wait while the whole log is read.
type bookmark struct {
	at    time.Time
	index uint64
	jobs  []Summary
	tips  table.Tips
}

// addBookmark makes one of the latest summaries, if it is due. The caller holds mu.
func (t *summarizer) addBookmark(now time.Time, tips table.Tips) {
	if len(t.bookmarks) > 0 && now.Sub(t.bookmarks[0].at) < bookmarkEvery {
		return
	}
	jobs := lists.Map(t.list, func(s *Summary) Summary {
		return Summary{Generation: s.Generation, Points: s.Points, Declared: s.Declared}
	})
	t.bookmarks = append([]bookmark{{now, t.index, jobs, tips}}, t.bookmarks[:min(len(t.bookmarks), maxBookmarks-1)]...)
}

// cursorFor returns the index of the latest bookmark that a puller has reached, or 0.
func (t *summarizer) cursorFor(puller *peerSummaries) uint64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	reached, _ := lists.Find(t.bookmarks, func(b bookmark) bool { return puller.tips.Covers(b.tips, 0) && lists.All(b.jobs, puller.hasAll) })
	return reached.index
}

// hasAll reports whether the puller has reported all that is in a summary.
func (b *peerSummaries) hasAll(s Summary) bool {
	head := commandHead{generation: s.Generation}
	for source, point := range s.Points.All() {
		head.to = append(head.to, crdt.SourcePoint{Source: source, Point: point})
	}
	return b.has(head) && lists.All(s.Declared, func(r crdt.RegionID) bool { return slices.Contains(b.told[s.Generation].Declared, r) })
}
