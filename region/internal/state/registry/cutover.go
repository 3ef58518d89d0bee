package registry

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/crdt/wire"
)

// Cutover says at which offset of each partition a generation takes over from the one before it.
type Cutover struct {
	Generation crdt.GenerationID
	Offsets    Offsets // the generation has all of a partition that is not listed
}

func appendCutovers(b []byte, list []Cutover) []byte {
	return wire.AppendList(b, list, func(c Cutover, b []byte) []byte {
		return c.Offsets.AppendTo(append(b, c.Generation[:]...))
	})
}

func (r *Reader) cutovers() []Cutover {
	return wire.List(&r.Reader, MaxSegments, func() Cutover { return Cutover{r.Take16(), r.Offsets()} }, nil)
}
