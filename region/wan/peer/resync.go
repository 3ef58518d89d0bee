package peer

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
)

// Waiver returns the note by which an operator lets another region's state replace an origin without proof of its present points.
// It holds for each source while that stands at its point. An origin's waivers are numbered from 0, and all of them count.
func Waiver(id crdt.GenerationID, origin crdt.RegionID, number int, points crdt.Frontier) *shard.Note {
	note := &shard.Note{Name: waiverName(id, origin, number)}
	for _, src := range points.Sources() {
		sum := pointSum(src, points[src])
		note.Value = append(note.Value, sum[:]...)
	}
	return note
}

func waiverName(id crdt.GenerationID, origin crdt.RegionID, number int) string {
	sum := sha256.Sum256(append(id[:], origin...))
	return fmt.Sprintf("resync/%x/%d", sum[:16], number)
}

// sumBytes keeps the waiver of the most sources that a job may have within a note.
const sumBytes = 12

func pointSum(src crdt.Source, p crdt.Point) [sumBytes]byte {
	sum := sha256.Sum256(crdt.AppendFrontier(nil, crdt.Frontier{src: p}))
	return [sumBytes]byte(sum[:])
}

// toProve returns those of an origin's points whose proof no operator has given up.
func toProve(st *shard.State, key originKey, have crdt.Frontier) crdt.Frontier {
	waived := map[[sumBytes]byte]bool{}
	for number := 0; ; number++ {
		note := st.Note(waiverName(key.generation, key.origin, number))
		if note.Revision == 0 {
			break
		}
		for rest := note.Value; len(rest) >= sumBytes; rest = rest[sumBytes:] {
			waived[[sumBytes]byte(rest)] = true
		}
	}
	left := maps.Clone(have)
	maps.DeleteFunc(left, func(src crdt.Source, p crdt.Point) bool { return len(waived) > 0 && waived[pointSum(src, p)] })
	return left
}

// unproved returns one reason for which the peer's state is not taken for lack of a proof, "" if there is none. It prefers a
// reason that needs an operator. The caller holds the lock.
func (p *puller) unproved(st *shard.State) string {
	var failed, proving []string
	for key, err := range p.in.failed {
		switch g := st.Generation(key.generation); {
		case g == nil:
		case errors.Is(err, errProving):
			proving = append(proving, fmt.Sprintf("job %s: %v", g.Name, err))
		case errors.Is(err, errUnconfirmed):
			failed = append(failed, fmt.Sprintf("job %s: %v", g.Name, err))
		}
	}
	if len(failed) == 0 {
		failed = proving
	}
	if len(failed) == 0 {
		return ""
	}
	return slices.Min(failed)
}
