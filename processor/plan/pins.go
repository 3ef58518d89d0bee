package plan

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/expr"
)

// Pins of jobs that send what builds before format 5 don't.
const (
	sessionPin  = sinks.PinPrefix + "session"
	triggerPin  = sinks.PinPrefix + "global"
	filteredPin = sinks.PinPrefix + "filtered"
)

// OldNumbersPin marks a job that pins version 1 of nulls on purpose, so that its columns keep their types. A replay would keep them too.
const OldNumbersPin = "old_numbers"

// FilePin marks a stored file that is read as it is. One without it is of an earlier format, and passes through processor/migrate.
const FilePin = "file"

// EditionPin marks a stored file without FilePin whose sinks and parallelism have today's defaults.
const EditionPin = "edition"

// Pins returns the version of each built-in, decoder and sink that the plan uses, by name.
func (p *Plan) Pins() map[string]uint16 {
	all := &pins{versions: p.Versions, used: make(map[string]uint16)}
	all.use("expression")
	all.useIf(p.Versions[FilePin] > 0, FilePin)
	all.useIf(p.SQLNulls, "nulls")
	all.useIf(p.SQLNulls && p.Versions["nulls"] == 1 && p.Versions[OldNumbersPin] > 0, OldNumbersPin)
	all.useIf(p.Start.Kind != Earliest, StartPin)
	all.useIf(p.Scope.Regional, ScopePin)
	all.useIf(p.TTL > 0, TTLPin)
	all.useIf(p.Freezes(), FreezePin)
	all.useIf(p.Consistent, ConsistentPin)
	all.useIf(p.Last().Order != nil, OrderPin)
	all.useIf(p.ForgetsDeletes, DeletesPin)
	all.useIf(p.SendsBeside(p.Emit.TopicOutlet()) && p.Versions[FixedEpochPin] > 0, FixedEpochPin)
	sends := false
	for _, o := range p.Outputs {
		switch {
		case o.Sink != nil:
			sends = true
			for _, pin := range sinks.PinsOf(o.Sink) {
				all.used[pin.Name] = pin.Version
			}
		case o.Content == SetAside && o.Outcome == crdt.Filtered:
			all.used[filteredPin] = 1
		}
	}
	for _, s := range p.Stages {
		for i := range s.Inputs {
			s.Inputs[i].pin(all)
		}
		s.Body.pin(all, sends)
		all.useIf(s.namesBounds(), BoundValuesPin)
		all.useIf(!s.Chained(), GraphPin)
	}
	return all.used
}

// pins gathers what a plan uses.
type pins struct{ versions, used map[string]uint16 }

func (p *pins) use(name string) { p.used[name] = p.versions[name] }

func (p *pins) useIf(uses bool, name string) {
	if uses {
		p.use(name)
	}
}

// functions adds the built-in functions that expressions call. It skips those that are nil.
func (p *pins) functions(programs ...*expr.Program) {
	for _, program := range programs {
		if program == nil {
			continue
		}
		for _, name := range expr.Tree(program).Functions() {
			p.use("function." + name)
		}
		p.useIf(expr.Tree(program).Zoned(), "zones")
	}
}

func (p *pins) takes(takes []Taken) {
	for _, t := range takes {
		p.functions(t.Program)
	}
}
