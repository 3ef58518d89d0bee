package repair

import (
	"context"
	"slices"

	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/processor/rows"
)

// masked is a target that is asked about a shard's rows. Its driver gets them with their public keys.
type masked struct {
	emit.Target
	spec emit.Spec
}

// Expect implements emit.Target.
func (t masked) Expect(ctx context.Context, rows []rows.Row) ([]emit.Expected, error) {
	if t.spec.Stage.Opaque {
		rows = slices.Clone(rows)
		t.spec.Mask().Apply(rows)
	}
	return t.Target.Expect(ctx, rows)
}

// isKeyOf reports whether a stage's shards can have a key that a target's row has revealed. Its id may be forged, or stand for the key
// of another generation.
func isKeyOf(stage *plan.Stage, key []byte) bool {
	if !stage.Opaque {
		return true
	}
	_, err := stage.Plan.Last().DecodeKey(key)
	return err == nil
}
