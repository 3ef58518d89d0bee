package audit

import (
	"cmp"
	"context"
	"time"

	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/wan/peer"
)

// excusedPasses is how many passes may find a difference from an upgrade before it raises the alert. The origin's region can't tell
// whether the other one is replacing its copy.
const excusedPasses = 15

// reconciliation returns the state of a replica's copy of a part, and the part's generation if the replica has it.
func reconciliation(st *shard.State, p part) (peer.Reconciliation, *shard.Generation) {
	g := st.Generation(p.id)
	if g == nil {
		return peer.Reconciled, nil
	}
	return peer.ReconciliationOf(st, g, p.origin), g
}

// reconcileDifference reports whether an upgrade explains a difference. Then the origin's state replaces this region's copy.
func (a *Auditor) reconcileDifference(ctx context.Context, st *shard.State, p *pass) bool {
	state, g := reconciliation(st, p.part)
	if state == peer.Reconciled || p.excused == excusedPasses {
		return false
	}
	p.excused++
	if state == peer.Unreconciled && p.origin != a.region.RegionID() {
		a.logger.Warn("two regions have counted records by the rules of different releases; the state of the records' own region replaces the copy here",
			"job", p.name, "shard", p.shard, "origin", p.origin)
		a.note(ctx, p, peer.Reconcile(g, p.origin, true))
	}
	return true
}

// reconcileEqual notes that a part is equal in two regions, once no region can count any more records by the earlier rules.
func (a *Auditor) reconcileEqual(ctx context.Context, st *shard.State, p *pass) {
	state, g := reconciliation(st, p.part)
	if state != peer.Unreconciled || len(st.Unreachable) > 0 {
		return
	}
	if raised, _ := a.region.Raised(ctx); raised {
		a.note(ctx, p, peer.Reconcile(g, p.origin, false))
	}
}

// hurryUnreconciled brings the next pass forward, so that copies are compared as soon as their regions meet again.
func (a *Auditor) hurryUnreconciled(p *pass) {
	r := a.router.Replica(p.shard)
	if r == nil {
		return
	}
	if state, _ := reconciliation(r.State(), p.part); state == peer.Unreconciled {
		if soon := time.Now().Add(cmp.Or(a.o.Every, samplePause) / 20); soon.Before(p.due) {
			p.due = soon
		}
	}
}

func (a *Auditor) note(ctx context.Context, p *pass, note *shard.Note) {
	if _, err := a.router.Propose(ctx, p.shard, note); err != nil {
		a.logger.Debug("the result of a comparison was not stored; the next pass tries again", "job", p.name, "shard", p.shard, "error", err)
	}
}
