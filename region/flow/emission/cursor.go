package emission

import (
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"strconv"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/failover/election"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// CursorVersion is the version of the text in which a sink keeps a cursor.
const CursorVersion = 1

// Errors that keep a region from emitting until an operator acts.
var (
	// ErrNewerEpoch: a region that took the shard over has written to this sink.
	ErrNewerEpoch = errors.New("this region stops writing the shard's rows, because another region has taken over the shard: the sink holds rows of a newer epoch (leader term). Usually no action is needed: this region learns of the failover from the other regions")
	// ErrCursorVersion: the cursor was written by a newer build.
	ErrCursorVersion = errors.New("cursor of another version")
	// ErrForeignWriter: a writer that is not a leader of this shard uses this outlet's name.
	ErrForeignWriter = errors.New("another writer keeps fencing this region's sink writer, so rows are delayed. Check whether another deployment of this " +
		"name uses the sink's Kafka cluster. If so, stop one of the two writers, then run `watershed job repair`")
	// errNoQuorum: the region owns the shard, and too few others have heard of it.
	errNoQuorum = errors.New("no quorum of the regions has heard that this one owns the shard, so this region does not write the shard's rows to the sink yet. Writing starts once enough regions have confirmed this region as the shard's writer. If this persists, check the connections between the regions")
	// errNoEpoch: the region was added or restored, and no owner has reached it yet.
	errNoEpoch = errors.New("this region is joining the deployment, and writes to no sink yet. Writing can begin once the region that leads the shard has contacted this one; no action is needed if the other regions are running")
)

// cursor identifies the last batch that a sink has committed. The sink stores it in the same transaction as the rows, as text; Kafka
// has it in the metadata of a consumer group's offset. It is not the outbox's cursor, which is a window end.
//
// Later releases have added sections to the text, each after its own separator, so that builds can read each other's cursors.
type cursor struct {
	Epoch  uint64            // under which the rows were sent
	Member election.MemberID // whose shard numbered the batch: a restored region is a new member and counts afresh
	N      uint64            // of the plan
	Index  uint64            // of the view that its rows were made from
	// Bounded says that the batch had room for only the first dirty rows. End and Key, a hash, identify the last of those.
	Bounded bool
	End     int64
	Key     [8]byte
	// SinkAhead says that the sink has batches that the state does not know of, since the region was started from an old copy of its disks,
	// or other shards have taken the sink over.
	SinkAhead bool

	// Staged says that the rows are a later stage's, and that the cursor has the next two fields. Base is added to their revisions, which
	// are indexes that a region may count again. Shown is the window end up to which the sink may have rows.
	Staged bool
	Base   uint64
	Shown  int64

	// Tells says that the cursor has the next three fields. They are for whoever lacks the outbox that wrote it.
	Tells bool
	Sent  int64  // the window end up to which batches have gone
	Count uint64 // the number of corrections
	Read  uint64 // see recordsRead
	// Cut is "", or sums up the cut of a consistent job's rows; see describeCut. Only a cursor that Tells has one.
	Cut string
	// A topic that appends each row once may have rows that the outbox does not account for: in the windows of Unaccounted from before
	// the cursors went back, and in those of Vanished because they are gone. Only a cursor that Tells has these.
	Unaccounted, Vanished windowsUpTo
	// Lineage is zero, or the id of the last one under which the generation has divided a topic with others.
	Lineage crdt.GenerationID
	// Beginning is Config.Beginning for a regional job, and otherwise 0.
	Beginning uint64
	// Lapsed is 0, or the lapseOf the handoff whose outcome the writer has not waited for.
	Lapsed uint64
	// Extent is that of an emit.Watched outlet, or "". Only a cursor that Tells has one.
	Extent string
}

// windowsUpTo is the windows up to some end. The zero value has none.
type windowsUpTo uint64

// endingBy returns the windows that end at a time or before.
func endingBy(end int64) windowsUpTo { return windowsUpTo(end) + 1<<63 }

func (w windowsUpTo) has(end int64) bool { return endingBy(end) <= w }

// appendedSign stands before a cursor's Unaccounted and Vanished, if it has either.
const appendedSign = " ? "

// extentSign stands before a cursor's Extent.
const extentSign = " ~ "

// tellsSign stands before the fields of a cursor that Tells.
const tellsSign = " @ "

// tell sets those fields for a batch that goes up to a window end.
func (c *cursor) tell(g *shard.OutletView, end int64) {
	if c.Tells {
		end = max(end, c.Sent)
	}
	c.Tells = true
	c.Sent = end
	c.Count = g.Outbox.Count
	c.Read = recordsRead(g)
	c.Cut = describeCut(g.Generation)
	c.Lapsed = 0
	if g.Outbox.Role == outbox.Lapsed {
		c.Lapsed = lapseOf(g)
	}
}

// stagedSign stands before the fields of a cursor that is Staged.
const stagedSign = " + "

// sinkAheadPrefix stands before the index of a cursor that is SinkAhead.
const sinkAheadPrefix = "0"

func hashKey(key []byte) (h [8]byte) {
	sum := sha256.Sum256(key)
	copy(h[:], sum[:])
	return h
}

// String returns the cursor as a sink keeps it.
func (c cursor) String() string {
	index := strconv.FormatUint(c.Index, 10)
	if c.SinkAhead {
		index = sinkAheadPrefix + index
	}
	s := fmt.Sprintf("%d %d %d %d %s", CursorVersion, c.Epoch, c.Member, c.N, index)
	if c.Bounded {
		s += fmt.Sprintf(" %d %x", c.End, c.Key)
	}
	if c.Staged {
		s += fmt.Sprintf("%s%d %d", stagedSign, c.Base, c.Shown)
	}
	if c.Tells {
		s += fmt.Sprintf("%s%d %d %d", tellsSign, c.Sent, c.Count, c.Read)
		if c.Cut != "" {
			s += cutSign + c.Cut
		}
		if c.Unaccounted != 0 || c.Vanished != 0 {
			s += fmt.Sprintf("%s%x %x", appendedSign, c.Unaccounted, c.Vanished)
		}
		if c.Lineage != (crdt.GenerationID{}) {
			s += lineageSign + hex.EncodeToString(c.Lineage[:])
		}
		if c.Extent != "" {
			s += extentSign + c.Extent
		}
	}
	if c.Beginning != 0 {
		s += fmt.Sprintf("%s%x", beginningSign, c.Beginning)
	}
	if c.Lapsed != 0 {
		s += fmt.Sprintf("%s%x", lapsedSign, c.Lapsed)
	}
	return s
}

// cutNumber returns the text before a sign, and parses the hexadecimal number after it, if the text has that sign.
func cutNumber(s, sign string, into *uint64) (before string, err error) {
	before, number, found := strings.Cut(s, sign)
	if found {
		*into, err = strconv.ParseUint(number, 16, 64)
	}
	return before, err
}

func parseCursor(s string) (c cursor, err error) {
	plain, err := cutNumber(s, lapsedSign, &c.Lapsed)
	if err == nil {
		plain, err = cutNumber(plain, beginningSign, &c.Beginning)
	}
	if err != nil {
		return c, fmt.Errorf("cursor %q: %w", s, err)
	}
	plain, c.Extent, _ = strings.Cut(plain, extentSign)
	plain, lineage, found := strings.Cut(plain, lineageSign)
	id, err := hex.DecodeString(lineage)
	if err != nil || (found && len(id) != len(c.Lineage)) {
		return c, fmt.Errorf("cursor %q: %q is not the id of a catalog entry", s, lineage)
	}
	plain, appended, _ := strings.Cut(plain, appendedSign)
	if appended != "" {
		if _, err := fmt.Sscanf(appended, "%x %x", &c.Unaccounted, &c.Vanished); err != nil {
			return c, fmt.Errorf("cursor %q: %w", s, err)
		}
	}
	plain, told, _ := strings.Cut(plain, tellsSign)
	plain, staged, _ := strings.Cut(plain, stagedSign)
	f := strings.Split(plain, " ")
	if v, err := strconv.Atoi(f[0]); err == nil && v != CursorVersion {
		return c, fmt.Errorf("%w: another Watershed build stored the sink's last committed position in version %d, but this build reads only version %d. The sink gets no rows until you upgrade to that build again", ErrCursorVersion, v, CursorVersion)
	}
	if len(f) != 5 && len(f) != 7 {
		return c, fmt.Errorf("the last committed position stored in the sink is corrupt, so writing can't resume from it: %q has %d fields, expected 5 or 7. Check whether another program has changed it", s, len(f))
	}
	var n [4]uint64
	for i := range n {
		bits := 64
		if i == 1 {
			bits = 16
		}
		if n[i], err = strconv.ParseUint(f[i+1], 10, bits); err != nil {
			return c, fmt.Errorf("cursor %q: %w", s, err)
		}
	}
	c.Epoch, c.Member, c.N, c.Index = n[0], election.MemberID(n[1]), n[2], n[3]
	c.SinkAhead = len(f[4]) > 1 && strings.HasPrefix(f[4], sinkAheadPrefix)
	c.Staged = staged != ""
	if c.Staged {
		if _, err := fmt.Sscanf(staged, "%d %d", &c.Base, &c.Shown); err != nil {
			return c, fmt.Errorf("cursor %q: %w", s, err)
		}
	}
	c.Tells = told != ""
	if c.Tells {
		copy(c.Lineage[:], id)
		told, c.Cut, _ = strings.Cut(told, cutSign)
		if _, err := fmt.Sscanf(told, "%d %d %d", &c.Sent, &c.Count, &c.Read); err != nil {
			return c, fmt.Errorf("cursor %q: %w", s, err)
		}
	}
	if len(f) == 5 {
		return c, nil
	}
	c.Bounded = true
	c.End, err = strconv.ParseInt(f[5], 10, 64)
	if err != nil {
		return c, fmt.Errorf("cursor %q: %w", s, err)
	}
	if k, err := hex.DecodeString(f[6]); err != nil || copy(c.Key[:], k) != len(c.Key) || len(k) != len(c.Key) {
		return c, fmt.Errorf("the last committed position stored in the sink is corrupt, so writing can't resume from it: the key field of %q is not a valid hash. Check whether another program has changed it", s)
	}
	return c, nil
}

// above reports whether c was written after o.
func (c cursor) above(o cursor) bool {
	if c.Epoch != o.Epoch {
		return c.Epoch > o.Epoch
	}
	return c.Base+c.Index > o.Base+o.Index
}

// countOn continues a later stage's revisions from the last cursor, which may be nil. Those revisions are Raft indexes, which a
// restored region counts again, so Base lifts them above what the sink has. SinkAhead is set whenever the sink may have rows that the
// outbox does not know: after a restore, or if the sink was removed from the job and added again.
func (c *cursor) countOn(last *cursor, shown int64) {
	c.Staged, c.Shown = true, shown
	if last == nil {
		return
	}
	recounts := c.SinkAhead || last.Member != c.Member
	c.SinkAhead = recounts || last.Shown > shown
	c.Shown = max(shown, last.Shown)
	if last.Epoch < c.Epoch { // its rows rank lower anyway
		return
	}
	c.Base = last.Base
	if recounts {
		c.Base += last.Index
	}
}

// lastEpoch returns the highest epoch of the cursors that were found in a sink, 0 for none.
func lastEpoch(found []string) (epoch uint64) {
	for _, s := range found {
		if c, err := parseCursor(s); err == nil {
			epoch = max(epoch, c.Epoch)
		}
	}
	return epoch
}

// lastCursor returns the highest of the cursors that were found in a sink, nil for none.
func lastCursor(found []string) (last *cursor, err error) {
	for _, s := range found {
		if s == "" { // an operator has set the offset: what is open is to be sent
			continue
		}
		c, err := parseCursor(s)
		if err != nil {
			return nil, err
		}
		if last == nil || c.above(*last) {
			last = &c
		}
	}
	return last, nil
}

// resumePoint decides how a shard's leader continues from the cursors it found in a sink, once all other writers are fenced. It
// continues from cursor c; with begin, c must be written first. With ErrNewerEpoch, c is the cursor that was found. It is a
// pure function.
func resumePoint(st *shard.State, g *shard.OutletView, found []string) (c cursor, begin bool, err error) {
	last, err := lastCursor(found)
	if err != nil {
		return c, false, err
	}
	o, mine := g.Outbox, st.Ownership().Incarnation
	next := cursor{Epoch: uint64(rowEpoch(st, g, lastEpoch(found))), Member: mine, N: o.Last, Index: st.Index}
	if o.Open != nil {
		next.N--
	}
	if last != nil {
		next.Unaccounted, next.Vanished, next.Lineage = last.Unaccounted, last.Vanished, last.Lineage
	}
	forgotten := last != nil && last.Member == mine && (last.N > o.Last || last.Index > st.Index)
	next.SinkAhead = forgotten || last != nil && last.Member == mine && last.SinkAhead
	if outbox.Sweeps(g.Spec) {
		next.countOn(last, o.MayHaveShown())
	}
	switch {
	case last == nil:
		return next, true, nil
	case last.Epoch > next.Epoch:
		return *last, false, fmt.Errorf("%w: %v, not %v", ErrNewerEpoch, election.Epoch(last.Epoch), st.Epoch())
	case forgotten || next.Staged && next.SinkAhead:
		return next, true, nil
	case last.Member == mine && o.Open != nil && last.N == o.Last:
		return *last, false, nil // the open batch is there, whoever sent it
	case last.Member == mine && last.Epoch == next.Epoch:
		return *last, false, nil
	}
	return next, true, nil
}
