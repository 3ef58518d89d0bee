package read

import (
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/internal/budget"
)

// gatherStep is how much a read reserves at a time. It may gather that much without asking.
const gatherStep = 256 << 10

var errNoRoom = status.Error(codes.ResourceExhausted, "the node's `memory` has no room for the rows that this read must hold at once: "+
	"ask for fewer with a smaller `top` or LIMIT, or a narrower range of windows, or try again when other reads have ended")

// gathered counts the rows that a read holds until it can pass them on. It must be released.
type gathered struct {
	memory budget.Reservation
	bytes  int
}

func (s *Server) gather() *gathered { return &gathered{memory: budget.In(s.o.ReadMemory)} }

// add counts more bytes, or fewer if they are negative. It fails if the node has no room for them.
func (g *gathered) add(bytes int) error {
	g.bytes += bytes
	if !g.memory.Resize(int64(g.bytes / gatherStep * gatherStep)) {
		return errNoRoom
	}
	return nil
}

func (g *gathered) release() {
	g.bytes = 0
	g.memory.Release()
}
