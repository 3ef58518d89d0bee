package migrate

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/keyspace"
	"github.com/watershed-db/watershed/processor/migrate/retired"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// The formats at which commands began to act as they do today.
const (
	formatRepairs = 13 // a row that vanishes is retracted
	formatMerges  = 19 // registries that have parted are merged, and none is cut back
	formatInline  = 19 // a command may feed the next stage itself
)

// kindPinRingMarks kept marks for regions that lag. Without it such a region proves its points by the source's log.
const kindPinRingMarks shard.Kind = 55

// ofLaterStages are the retired rules for which a job of one stage is not renewed, as long as its outboxes can go on. Nearly every old job
// has them, and they change no row that it has sent.
var ofLaterStages = []string{"delivery", "large_rows"}

// replay applies the end of an old log to a store, and then converts that.
type replay struct {
	shard   *shard.Conversion
	format  uint32 // that the log has put in force
	ending  shard.Ending
	judged  map[crdt.GenerationID]*plan.Plan // by which needsRenewal was last asked
	refused map[outboxName]*outbox.Batch     // the last batch of an outbox, if that was refused
}

type outboxName struct {
	generation crdt.GenerationID
	outlet     string // an outbox.EncodedName
}

// newReplay begins with a store of a format. cfg is nil for a checkpoint.
func newReplay(store *keyspace.Store, cfg *shard.Config, inForce uint32) (*replay, error) {
	r := &replay{format: inForce, judged: map[crdt.GenerationID]*plan.Plan{}, refused: map[outboxName]*outbox.Batch{}}
	r.ending.Renewed = map[crdt.GenerationID]map[string]shard.Batches{}
	var err error
	r.shard, err = shard.NewConversion(store, cfg, r.judge)
	if err != nil {
		return nil, err
	}
	r.judgeAll()
	return r, nil
}

// needsRenewal reports whether today's rules make other later stages or outboxes of a generation's cells.
func needsRenewal(g *shard.Generation) bool {
	keepsOutbox := func(outlet string) bool { return g.Plan.DeliveryOf(outlet).KeepsOutbox(plan.Delivery{}) }
	isSimple := len(g.Plan.Stages) == 1 && lists.All(g.Plan.Emit.Outlets(), keepsOutbox)
	return slices.ContainsFunc(retired.Rules(g.Plan.File, g.Pinned), func(r retired.Rule) bool {
		return r.Refeeds && !(isSimple && slices.Contains(ofLaterStages, r.Pin))
	})
}

// judge reports whether a generation is renewed. It decides that once for each of its files.
func (r *replay) judge(g *shard.Generation) bool {
	if r.judged[g.ID] != g.Plan && needsRenewal(g) {
		r.renew(g.ID)
	}
	r.judged[g.ID] = g.Plan
	r.ending.Retracts = r.ending.Retracts || r.format < formatRepairs
	return r.ending.Renewed[g.ID] != nil
}

func (r *replay) judgeAll() {
	for _, g := range r.shard.State().Stored() {
		r.judge(g)
	}
}

func (r *replay) renew(id crdt.GenerationID) {
	if r.ending.Renewed[id] == nil {
		r.ending.Renewed[id] = map[string]shard.Batches{}
	}
}

// apply takes the next command of the log.
func (r *replay) apply(index uint64, raw []byte) error {
	if kind := kindOf(raw); kind == kindPinRingMarks || kind == shard.KindCheck {
		return nil
	}
	command, err := shard.Decode(raw)
	if err != nil {
		return fmt.Errorf("the command at Raft index %d: %w", index, err)
	}
	if r.divert(command) {
		return nil
	}
	variant := shard.Variant{NoInline: r.format < formatInline}
	if c, ok := command.(*shard.CatalogCopy); ok && r.format < formatMerges && !r.shard.State().Owns() {
		variant.CutCatalog = partsAt(r.shard.State().Catalog().After(0), c.Entries)
	}
	result, err := r.shard.Apply(index, raw, command, variant)
	if err != nil {
		return fmt.Errorf("apply the command at Raft index %d: %w", index, err)
	}
	return r.follow(command, result)
}

// follow draws the conclusions from a command's result.
func (r *replay) follow(command shard.Command, result shard.Result) error {
	switch c := command.(type) {
	case *shard.Raise:
		r.format = max(r.format, c.Format)
	case *shard.AddGeneration:
		if result.Code == shard.Malformed {
			return fmt.Errorf("job %s can't be loaded: %s", c.Name, result.Reason)
		}
		r.judgeAll()
	case *shard.UpdateGeneration:
		r.judgeAll()
	}
	r.followOutbox(command, result.Code)
	return nil
}

// followOutbox renews a generation whose outbox has lost track. It has if it refuses a batch that the log later closes, so that the old
// build has taken and sent it. Other refusals were the old build's too, or show in the sink's cursor.
func (r *replay) followOutbox(command shard.Command, code shard.Code) {
	outlet, c := outboxCommand(command)
	if c == nil {
		return
	}
	of := outboxName{c.Of(), outlet}
	switch c := c.(type) {
	case *outbox.Batch:
		if code == shard.Refused {
			r.refused[of] = c
		} else {
			delete(r.refused, of)
		}
	case *outbox.Done:
		if batch := r.refused[of]; code == shard.Refused && batch != nil && batch.N == c.N {
			r.renew(c.Generation)
			r.ending.Renewed[c.Generation][outlet] = shard.Batches{Last: batch.N, To: batch.To}
		}
	}
}

// divert reports whether a command feeds a generation that is renewed, or moves the cursors of its outboxes. It only notes how far
// the batches have come, so that the repair covers what they have sent.
func (r *replay) divert(command shard.Command) bool {
	isRenewed := func(id crdt.GenerationID) bool { return r.ending.Renewed[id] != nil }
	switch c := command.(type) {
	case *shard.Feed:
		return isRenewed(c.Generation) && !c.Queried
	case *shard.Feeds:
		return len(c.List) > 0 && isRenewed(c.List[0].Generation)
	case *shard.FeedDone:
		return isRenewed(c.Generation)
	}
	outlet, c := outboxCommand(command)
	if c == nil || !isRenewed(c.Of()) {
		return false
	}
	note := func(n uint64, to int64) {
		batches := r.ending.Renewed[c.Of()]
		if before, ok := batches[outlet]; ok {
			n, to = max(n, before.Last), max(to, before.To)
		}
		batches[outlet] = shard.Batches{Last: n, To: to}
	}
	switch c := c.(type) {
	case *outbox.Batch:
		note(c.N, c.To)
	case *outbox.Done:
		if c.Eager { // it may have opened the next batch, which ends where this one did
			note(c.N+1, crdt.MinTime)
		}
	default:
		return false
	}
	return true
}

// outboxCommand returns what a command does to an outbox, or nil, and the outbox.EncodedName of that.
func outboxCommand(command shard.Command) (outlet string, c outbox.Command) {
	if named, ok := command.(*outbox.For); ok {
		return named.Outlet, named.Command
	}
	c, _ = command.(outbox.Command)
	return "", c
}

// partsAt returns the position from which a catalog yields to entries that were copied from another region, or 0 if it stands. Two
// registries with the same entry are equal up to there. Where they part, the one whose last entry has the higher epoch wins.
func partsAt(own, copied []catalog.Entry) uint64 {
	holds := func(e catalog.Entry) bool {
		return e.Position > 0 && e.Position <= uint64(len(own)) && own[e.Position-1].Epoch == e.Epoch
	}
	fork := slices.IndexFunc(copied, func(e catalog.Entry) bool { return !holds(e) })
	if fork < 0 || len(own) == 0 {
		return 0
	}
	for i := fork + 1; i < len(copied); i++ {
		if copied[i].Position != copied[i-1].Position+1 || copied[i].Epoch < copied[i-1].Epoch {
			return 0
		}
	}
	from := copied[fork].Position
	isEqualBefore := fork > 0 || from == 1
	if !isEqualBefore || from > uint64(len(own)) || copied[len(copied)-1].Epoch <= own[len(own)-1].Epoch {
		return 0
	}
	return from
}

// finish converts the store, as the command at an index.
func (r *replay) finish(index uint64) error { return r.shard.Finish(index, r.ending) }
