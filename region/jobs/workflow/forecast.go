package workflow

import (
	"time"

	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/jobs/switching"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// unbegun stands for the id of a generation that is not in the catalog yet.
var unbegun = crdt.GenerationID{0xff}

// ForecastSwitch returns why a switch to a Lineage's last generation would be refused, although that has yet to begin. It supposes that
// the generation has caught up, and lacks only the events before wholeFrom. extents has those of the others. in may be nil.
func (w *Runner) ForecastSwitch(l catalog.Lineage, j *plan.Plan, wholeFrom int64,
	extents map[crdt.GenerationID]switching.Extent, in *watershedv1.SwitchRequest,
) error {
	l = l.Clone()
	to := &l.Generations[len(l.Generations)-1]
	to.ID = unbegun
	request := &watershedv1.SwitchRequest{}
	proto.Merge(request, in)
	request.To = to.Label()
	h, err := w.holdFor(l, request)
	if err == nil {
		err = w.allowFor(&h, request)
	}
	if err != nil {
		return err
	}
	v, err := w.emptyView(l.Without(unbegun))
	if err != nil {
		return err
	}
	for i := range v.Generations {
		if v.Generations[i].ID == l.Serving().ID {
			h.ByOffset = plan.SwitchesByOffset(v.Generations[i].Job, j)
		}
		v.Generations[i].Extent = extents[v.Generations[i].ID]
	}
	caughtUp := extents[l.Serving().ID]
	caughtUp.WholeFrom, caughtUp.Horizon, caughtUp.Lacks = wholeFrom, j.From(to.Start).Last().FirstHorizon(), nil
	shards := w.catalog().ShardsOf(l.Serving().ID, w.Shards)
	v.Lineage, v.Generations = l, append(v.Generations, switching.Generation{Generation: *to, Extent: caughtUp, Job: j, Shards: shards})
	d, err := v.Decide(h, time.Now().UnixMilli())
	if err != nil {
		return refuse("%v", err)
	}
	return checkTear(&d, l, h, in.GetForce())
}
