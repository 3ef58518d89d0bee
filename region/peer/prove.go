package peer

import (
	"context"
	"sync"
	"time"

	"github.com/watershed-db/watershed/crdt"
)

const (
	// proveWithin bounds the reading of logs for one state join: from the mark before a point to the point is one batch.
	proveWithin = 5 * time.Second
	// proveAtOnce is how many logs are read at a time.
	proveAtOnce = 8
)

// way is a stretch of log that must be verified to show that a receiver's point is on this shard's history.
type way struct {
	source   crdt.Source
	known    bool // there is a mark that it begins at
	from, to crdt.Mark
}

// unproved returns the sources whose ways no log confirms.
func (s *Shard) unproved(ctx context.Context, id crdt.GenerationID, ways []way) (open []crdt.Source) {
	if len(ways) == 0 {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, proveWithin)
	defer cancel()
	proved := make([]bool, len(ways))
	turns := make(chan struct{}, proveAtOnce)
	var proving sync.WaitGroup
	for i, w := range ways {
		if !w.known || s.o.Prove == nil {
			continue
		}
		proving.Go(func() {
			turns <- struct{}{}
			defer func() { <-turns }()
			var err error
			if proved[i], err = s.o.Prove(ctx, id, w.source, w.from, w.to); err != nil {
				s.logger.Warn("a region's point can't be looked for in the log", "source", w.source, "offset", w.to.Offset, "error", err)
			}
		})
	}
	proving.Wait()
	for i, w := range ways {
		if !proved[i] {
			open = append(open, w.source)
		}
	}
	return open
}

// Ahead lists the sources of a generation in which another region is ahead of this shard. If a region that may be up has
// not reported yet, all sources count, unless settled says that it would have reported.
func (s *Shard) Ahead(id crdt.GenerationID, settled bool) (list []crdt.Source) {
	g := s.o.Replica.State().Generation(id)
	if g == nil {
		return nil
	}
	seen := map[crdt.Source]bool{}
	add := func(src crdt.Source) {
		if !seen[src] {
			seen[src] = true
			list = append(list, src)
		}
	}
	for _, p := range s.Peers() {
		switch {
		case p.Connected:
			if told := p.Told[id]; told != nil {
				for src, point := range told.Frontier {
					if own, ok := g.SourceState(src); ok && point.Offset > own.Point.Offset {
						add(src)
					}
				}
			}
		case !settled:
			for src := range g.Points() {
				add(src)
			}
		}
	}
	return list
}
