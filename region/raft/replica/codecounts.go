package replica

import (
	"sync/atomic"

	"github.com/watershed-db/watershed/region/shard"
)

// codeCounts counts the result codes of commands proposed on this node.
type codeCounts struct {
	of [shard.Kinds][shard.Elsewhere + 1]atomic.Uint64
}

func (o *codeCounts) count(k shard.Kind, x shard.Code) { o.of[k][x].Add(1) }

// CodeCounts calls each with every non-zero count of commands proposed on this node, by kind and code.
func (r *Replica) CodeCounts(each func(k shard.Kind, o shard.Code, n uint64)) {
	for k := range r.outcomes.of {
		for o := range r.outcomes.of[k] {
			if n := r.outcomes.of[k][o].Load(); n > 0 {
				each(shard.Kind(k), shard.Code(o), n)
			}
		}
	}
}
