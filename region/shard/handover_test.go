package shard

import (
	"fmt"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// accountCommand reads the line of a command on what other regions have sent; nil for another one:
//
//	inherit G cursors|marks|end|nothing|shown [since=i] [full=t] [partial=t] [shown=t] [at=origin/partition:point,...] end/key...
//	repair G   as a new owner that has found no cursor in the sink
//	unsent G n
func (sc *scenario) accountCommand(verb string, a *args) Command {
	switch verb {
	case "inherit":
		c := &outbox.Inherit{Generation: a.generation(), Epoch: sc.m.State().Epoch(), Since: uint64(a.number("since")), At: a.pointsAt()}
		c.Step = outbox.InheritStep(slices.Index([]string{"", "cursors", "marks", "end", "nothing", "shown"}, a.next()))
		c.Full, c.Partial, c.Shown = a.number("full"), a.number("partial"), a.number("shown")
		c.Partial = max(c.Partial, c.Full)
		for _, w := range a.words {
			end, key, _ := strings.Cut(w, "/")
			c.Dirty = append(c.Dirty, outbox.DirtyRow{End: a.int(end), Key: keyOf(key)})
		}
		return c
	case "repair":
		return &outbox.Repair{Generation: a.generation(), Epoch: sc.m.State().Epoch(), Step: outbox.RepairAsk, Causes: outbox.NewOwner,
			UpTo: crdt.MinTime, Shown: crdt.MinTime}
	case "unsent":
		return &outbox.Unsent{Generation: a.generation(), N: uint64(a.int(a.next()))}
	}
	return nil
}

// pointsAt reads at=origin/partition:point,...
func (a *args) pointsAt() (list []crdt.SourcePoint) {
	for _, w := range strings.FieldsFunc(a.named["at"], func(r rune) bool { return r == ',' }) {
		origin, w, _ := strings.Cut(w, "/")
		list = append(list, a.points(origin, []string{w})...)
	}
	return list
}

// account prints what a region tells the owner of an epoch: account G epoch [at=origin/partition:point,...]
func account(s *Snapshot, a *args) string {
	id, epoch, at := a.generation(), a.epoch(a.next()), crdt.Frontier{}
	for _, sp := range a.pointsAt() {
		at[sp.Source] = sp.Point
	}
	x, err := s.Handover(id, "kafka", uint64(epoch), at)
	if err != nil {
		return fmt.Sprintf("%v\n", err)
	}
	var b strings.Builder
	fmt.Fprintf(&b, "full %s partial %s shown %s at", timeText(x.Full), timeText(x.Partial), timeText(x.Shown))
	for _, sp := range sortedPoints(x.Points) {
		fmt.Fprintf(&b, " %s/%d:%d", sp.Source.Region, sp.Source.Partition, sp.Point.Offset)
	}
	for _, m := range x.Dirty {
		fmt.Fprintf(&b, " %s/%s", timeText(m.End), keyName(m.Key))
	}
	return b.String() + "\n"
}
