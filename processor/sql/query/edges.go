package query

import (
	"errors"

	"github.com/watershed-db/watershed/crdt"
)

// needsOnlyEdges reports whether the SELECT takes nothing but min and max of columns whose edges its one relation can find.
func (p *selection) needsOnlyEdges() bool {
	if p.from.table == nil || p.groups == nil || len(p.groups.keys) > 0 {
		return false
	}
	for _, a := range p.groups.aggregates {
		if a.op != crdt.OpMin && a.op != crdt.OpMax || a.filter != nil || a.finish != nil {
			return false
		}
		if s := p.slotOf(a.at.Args[0]); s == nil || s.of != p.from.has || s.index-p.from.first >= p.from.table.edges {
			return false
		}
	}
	return p.from.table.edges > 0
}

var errEdgeFiltered = errors.New("internal signal: the query can't be answered from the first and last rows alone, so it falls back to a full scan; no action is needed")

// edgesOr returns a producer of the rows at the relation's edges. Bounds may be wider than WHERE, so if one of those rows fails it, all
// rows follow. To min and max it is no matter that some come twice.
func (p *selection) edgesOr(all producer, where []*condition) producer {
	edges := p.scanner(p.from, where, request{edgesOnly: true})
	return func(next func() error) error {
		err := edges(func() error {
			ok, err := p.holds(where)
			switch {
			case err != nil:
				return err
			case !ok:
				return errEdgeFiltered
			}
			return next()
		})
		if errors.Is(err, errEdgeFiltered) {
			return all(next)
		}
		return err
	}
}
