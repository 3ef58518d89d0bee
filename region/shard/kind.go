package shard

import (
	"fmt"
	"reflect"
	"strconv"

	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
	"github.com/watershed-db/watershed/region/shard/ownedlog"
	"github.com/watershed-db/watershed/region/shard/tables"
)

// rule describes a kind of command.
type rule struct {
	format byte   // the first one that has the kind
	name   string // a metric label, so it must not change; "" means the kind's number
	blank  func() Command
	apply  func(a *applier, c Command)
	grows  bool // of a catalog command; see Grows
}

// command is a pointer to a type of command.
type command[C any] interface {
	*C
	Command
}

func ruleFor[C any, P command[C]](format byte, name string, apply func(a *applier, c P)) rule {
	return rule{format: format, name: name, blank: func() Command { return P(new(C)) }, apply: func(a *applier, c Command) { apply(a, c.(P)) }}
}

// onTables is ruleFor of a command that region/shard/tables applies.
func onTables[C any, P command[C]](format byte, name string, apply func(s *tables.Step, c P)) rule {
	return ruleFor(format, name, func(a *applier, c P) {
		s := a.st.tables.Step(a)
		a.end(Applied, "")
		apply(s, c)
		a.st.tables, a.res.Copy, a.res.Refusal = s.End(), s.Copy, s.Refusal
	})
}

// onOwnedLog is ruleFor of a command that region/shard/ownedlog applies.
func onOwnedLog[C any, P command[C]](apply func(s *ownedlog.Step, c P)) rule {
	return ruleFor(1, "", func(a *applier, c P) {
		a.end(Applied, "")
		a.ownedLog(func(s *ownedlog.Step) { apply(s, c) })
	})
}

// onOutbox is ruleFor of a command about an outbox that names no outlet.
func onOutbox[C any, P interface {
	*C
	outbox.Command
}](name string) rule {
	return ruleFor(1, name, func(a *applier, c P) { a.onOutlet("", c) })
}

// rules has a line for each kind of command; init adds those of the catalog. A command keeps its body, and what it does
// to the state in format.Previous: a change needs a new kind, or must check State.Format.
var rules = [Kinds]rule{
	KindAddGeneration:    ruleFor(1, "add_generation", (*applier).addGeneration),
	KindUpdateGeneration: ruleFor(1, "update_generation", (*applier).updateGeneration),
	KindDropGeneration:   ruleFor(1, "drop_generation", (*applier).dropGeneration),
	KindAddSources:       ruleFor(1, "add_sources", (*applier).addSources),
	KindAdvance:          ruleFor(1, "advance", (*applier).advance),
	KindHorizon:          ruleFor(1, "horizon", (*applier).horizon),
	KindIdle:             ruleFor(1, "idle", (*applier).idle),
	KindReach:            ruleFor(1, "reach", (*applier).reach),
	KindAbsent:           ruleFor(13, "absent", (*applier).absent),
	KindStagingBegin:     ruleFor(1, "stage_begin", (*applier).stagingBegin),
	KindStagingChunk:     ruleFor(1, "stage_chunk", (*applier).stagingChunk),
	KindStagingAbandon:   ruleFor(1, "stage_abandon", (*applier).stagingAbandon),
	KindInstall:          ruleFor(1, "install", (*applier).install),
	KindPlan:             onOutbox[outbox.Batch]("plan"),
	KindDone:             onOutbox[outbox.Done]("done"),
	KindCatalogCopy:      ruleFor(1, "registry_copy", (*applier).catalogCopy),
	KindSourcesDecided:   ruleFor(1, "sources_decided", (*applier).sourcesDecided),
	KindSourceStopped:    ruleFor(1, "source_stopped", (*applier).sourceStopped),
	KindCheck:            ruleFor(1, "check", func(a *applier, _ *Check) { a.end(Applied, "") }),
	KindRaise:            ruleFor(1, "raise", (*applier).raiseFormat),
	KindNote:             ruleFor(1, "note", (*applier).note),
	KindTellTables:       onTables(1, "tell_tables", (*tables.Step).Tell),
	KindOwn:              onOwnedLog((*ownedlog.Step).Change),
	KindRejoin:           onOwnedLog((*ownedlog.Step).Rejoin),
	KindOwnStage:         onOwnedLog((*ownedlog.Step).Stage),
	KindOwnChunk:         onOwnedLog((*ownedlog.Step).Chunk),
	KindOwnUnstage:       onOwnedLog((*ownedlog.Step).Unstage),
	KindDiscard:          onOwnedLog((*ownedlog.Step).Discard),
	KindTableWrite:       onTables(1, "table_write", (*tables.Step).Write),
	KindTableForward:     onTables(1, "table_forward", (*tables.Step).Forward),
	KindTableClose:       onTables(1, "table_close", (*tables.Step).Close),
	KindTableBegin:       onTables(1, "table_begin", (*tables.Step).Begin),
	KindTableFloor:       onTables(1, "table_floor", (*tables.Step).RaiseFloor),
	KindTableStage:       onTables(1, "table_stage", (*tables.Step).Stage),
	KindTableChunk:       onTables(1, "table_chunk", (*tables.Step).Chunk),
	KindTableAdopt:       onTables(1, "table_adopt", (*tables.Step).Adopt),
	KindTableMerge:       onTables(1, "table_merge", (*tables.Step).Merge),
	KindTableAbandon:     onTables(1, "table_abandon", (*tables.Step).Abandon),
	KindTellRegions:      ruleFor(1, "", (*applier).tellRegions),
	KindHoldLog:          ruleFor(1, "", (*applier).holdLog),
	KindTellSeals:        ruleFor(1, "", (*applier).tellSeals),
	KindInherit:          onOutbox[outbox.Inherit]("inherit"),
	KindUnsent:           onOutbox[outbox.Unsent]("unsent"),
	KindSourceResumed:    ruleFor(2, "source_resumed", (*applier).sourceResumed),
	KindTableSweep:       onTables(2, "table_sweep", (*tables.Step).Sweep),
	KindRepair:           ruleFor(13, "repair", func(a *applier, c *outbox.Repair) { a.onOutlet("", c) }),
	KindOutlet:           ruleFor(5, "outlet", func(a *applier, c *outbox.For) { a.onOutlet(c.Outlet, c.Command) }),
	KindPinEras:          ruleFor(11, "pin_eras", (*applier).pinEras),
	KindAdoptTime:        ruleFor(13, "adopt_time", (*applier).adoptTime),
	KindExpire:           ruleFor(13, "expire", (*applier).expire),
	KindHide:             ruleFor(17, "hide", (*applier).hide),
	KindRecall:           ruleFor(15, "recall", (*applier).recall),
	KindTrim:             ruleFor(10, "trim", (*applier).trim),
	KindFeed:             ruleFor(10, "feed", (*applier).feed),
	KindFeeds:            ruleFor(13, "feeds", (*applier).feeds),
	KindFeedDone:         ruleFor(10, "feed_done", (*applier).feedDone),
	KindStep:             ruleFor(19, "step", (*applier).step),
	KindWholeFrom:        ruleFor(9, "whole_from", (*applier).wholeFrom),
	KindUpdateTables:     onTables(19, "update_tables", (*tables.Step).Update),
	KindMerge:            ruleFor(19, "registry_merge", (*applier).merge),
	KindOffer:            ruleFor(19, "registry_offer", (*applier).offer),
}

// kinds has the kind of each type of command.
var kinds = map[reflect.Type]Kind{}

func init() {
	add := func(k catalog.Kind, r rule) {
		if rules[k.Number].blank != nil {
			panic(fmt.Sprintf("two commands have the kind %d", k.Number))
		}
		r.format, r.name = k.Format, k.Name
		rules[k.Number] = r
	}
	for _, k := range catalog.Commands {
		add(k.Kind, rule{grows: k.Grows, blank: func() Command { return k.New() }, apply: func(a *applier, c Command) { a.addEntry(c.(catalog.Command)) }})
	}
	for i, k := range catalog.Tells {
		add(k.Kind, rule{blank: func() Command { return k.New() }, apply: func(a *applier, c Command) { a.tell(i, c.(catalog.Tell)) }})
	}
	for k, r := range rules {
		if r.blank != nil {
			kinds[reflect.TypeOf(r.blank())] = Kind(k)
		}
	}
}

func kind(c Command) Kind { return kinds[reflect.TypeOf(c)] }

// blank returns an empty command of a kind, nil for an unknown one.
func blank(k Kind) Command {
	if rules[k].blank == nil {
		return nil
	}
	return rules[k].blank()
}

// String returns the kind's name, its number where it has none.
func (k Kind) String() string {
	if rules[k].name != "" {
		return rules[k].name
	}
	return strconv.Itoa(int(k))
}
