package peer

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/keyspace/mutant"
	"github.com/watershed-db/watershed/region/shard"
)

// Waiver returns the note by which an operator lets another region's state replace an origin without proof. It holds only
// while the origin stands at these points.
func Waiver(id crdt.GenerationID, origin crdt.Frontier) *shard.Note {
	if mutant.On("waived-for-good") {
		origin = nil
	}
	sum := sha256.Sum256(crdt.AppendFrontier(slices.Clone(id[:]), origin))
	return &shard.Note{Name: fmt.Sprintf("resync/%x", sum[:16])}
}

// waived reports whether an operator has given up the proof of an origin's points.
func waived(st *shard.State, id crdt.GenerationID, origin crdt.Frontier) bool {
	return st.Note(Waiver(id, origin).Name).Revision > 0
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
