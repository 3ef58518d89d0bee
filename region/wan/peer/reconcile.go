package peer

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"fmt"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard"
)

// Reconciliation says whether a shard's copy of an origin has been compared since an upgrade. Regions are upgraded at different times,
// and one may count another's records from a mirror meanwhile. Two copies then have equal points, but cells of different rules.
type Reconciliation int

// The states, in their order. A job that no upgrade has changed is always Reconciled.
const (
	Unreconciled Reconciliation = iota
	Replacing                   // the cells differ, and the origin's state is to replace the copy
	Reconciled
)

// ReconciliationOf returns the state of a shard's copy of an origin.
func ReconciliationOf(st *shard.State, g *shard.Generation, origin crdt.RegionID) Reconciliation {
	if !g.HasNewRules() {
		return Reconciled
	}
	switch note := st.Note(reconciliationName(g.ID, origin)); {
	case note.Revision == 0:
		return Unreconciled
	case bytes.Equal(note.Value, copyOf(g, origin)):
		return Replacing
	}
	return Reconciled
}

// Reconcile returns the note that ends Unreconciled. A shard takes only the first, so no later fault is hidden by a replacement.
func Reconcile(g *shard.Generation, origin crdt.RegionID, replace bool) *shard.Note {
	note := &shard.Note{Name: reconciliationName(g.ID, origin)}
	if replace {
		note.Value = copyOf(g, origin)
	}
	return note
}

func reconciliationName(id crdt.GenerationID, origin crdt.RegionID) string {
	sum := sha256.Sum256(append(id[:], origin...))
	return fmt.Sprintf("reconciled/%x", sum[:16])
}

// copyOf names the present copy of an origin. Each state transfer makes another.
func copyOf(g *shard.Generation, origin crdt.RegionID) []byte {
	return binary.AppendUvarint(nil, uint64(g.Copy(origin)))
}
