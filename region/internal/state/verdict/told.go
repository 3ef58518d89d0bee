package verdict

import (
	"bytes"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
	"github.com/watershed-db/watershed/internal/mutant"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// Tell is the command that tells a shard of the verdicts of all live jobs. The shard keeps the last one, which is immutable. The zero Tell is that
// of a shard that was never told.
type Tell struct {
	At       crdt.GenerationID  // see registry.Registry.VerdictAt
	Verdicts []registry.Verdict // in order, without their reasons
}

// NewTell returns the command that tells what a registry says.
func NewTell(r *registry.Registry) *Tell {
	t := &Tell{At: r.VerdictAt(), Verdicts: r.Verdicts()}
	for i := range t.Verdicts {
		t.Verdicts[i].Reason = ""
	}
	return t
}

// AppendBody appends the command's encoding.
func (t *Tell) AppendBody(b []byte) []byte {
	return wire.AppendList(append(b, t.At[:]...), t.Verdicts, registry.Verdict.AppendTo)
}

// ReadBody decodes what AppendBody wrote.
func (t *Tell) ReadBody(r *registry.Reader) {
	t.At = r.Take16()
	t.Verdicts = wire.List(&r.Reader, registry.MaxSources, r.Verdict, registry.CompareVerdicts)
}

// Before reports whether t was made before the registry reached an entry.
func (t *Tell) Before(at crdt.GenerationID) bool { return bytes.Compare(t.At[:], at[:]) < 0 }

// Lacks reports whether a shard that was told t must be told of a registry. If there has never been a verdict, the shard is
// told nothing: the shard's format may not have the command.
func (t *Tell) Lacks(r *registry.Registry) bool {
	return t.Before(r.VerdictAt()) && (len(t.Verdicts) > 0 || len(r.Verdicts()) > 0)
}

// Bars returns why a shard that was told t refuses a range of an Advance, or "".
func (t *Tell) Bars(id crdt.GenerationID, x *crdt.Range) string {
	list := of(t.Verdicts, id, x.Source)
	for _, v := range list {
		if v.Finding == registry.Open && x.From.Offset <= v.Offset && v.Offset < x.To.Offset && !mutant.On("verdict-holds-nothing") {
			return "it goes over a record that the regions have yet to agree on"
		}
	}
	if x.To.Passed < passedBelow(list, id, x.Source, x.To.Offset) && !mutant.On("verdict-unknown-to-the-worker") {
		return "it has an answer to a record that is passed over"
	}
	return ""
}
