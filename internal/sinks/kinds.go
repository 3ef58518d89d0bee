// Package sinks describes each kind of sink: how a job file and a node's configuration name one, and what the rest of the system
// must know of it. Other code asks a Kind or a sink's Traits, never which kind it has.
//
// The package is pure, and imports no driver and no YAML, since the state machine uses it. The drivers are below processor/emit,
// which says how to add a kind.
package sinks

import (
	"cmp"
	"slices"
	"strings"
)

// Kinds is the table of all kinds. Messages and configuration files list targets in this order.
var Kinds = []*Kind{
	kafka,
	postgres,
	files,
	webhook,
	valkey,
	pulsar,
	mysql,
}

// Kind describes a kind of sink. The state machine acts on SharesOutlet, Transactional and Readable, so they never change for a released kind.
type Kind struct {
	// Name is the sink's field in a job file, and its list in a node's targets.
	Name string

	// parse reads the sink's mapping in a job file. It returns nil if a mistake leaves the sink's Target unknown.
	parse func(f Field, j *Job) described
	// OnlyForm is the form of all its sinks, which a file may leave out. It is empty if they have a choice, or no form.
	OnlyForm string
	// Settings are the fields of a target in a node's configuration, beside its name. The first one says where the target is. A kind
	// without them has no targets.
	Settings []Setting

	// Transactional says that readers see nothing of a batch that is not committed.
	Transactional bool
	// Volatile says that a target may lose what it has committed, and is then filled again. Its cursor is lost with its rows.
	Volatile bool
	// Readable says that a target can be read back, so that a repair writes only what differs.
	Readable bool
	// FailsOver says that a target may be replaced by a replica that lacks its last commits. It is probed while it is idle.
	FailsOver bool
	// Watched says that a target may lose rows and keep the cursor. Its outlet notices that, and so stays open while it is idle.
	Watched bool
	// TriedFirst says that users prepare its targets, so a node tries one before it accepts a new sink.
	TriedFirst bool
	// BlocksReaders says that readers wait for an open transaction, so a writer's successor must abort it, even with nothing to send.
	BlocksReaders bool
	// TakesEachChange says that small batches are cheap enough for an updating result to send one whenever it changes.
	TakesEachChange bool
	// TakesDocuments says that a target's own columns may have a type for JSON.
	TakesDocuments bool
	// SharesOutlet says that all of a job's sinks of the kind have one outlet, and so one transaction.
	SharesOutlet bool
	// ForFolds is how a message names the sinks of the kind that take a fold's rows. It is empty if none does.
	ForFolds string
}

// Named returns the kind of a name. For an unknown name it returns a kind that promises nothing.
func Named(name string) *Kind {
	for _, k := range Kinds {
		if k.Name == name {
			return k
		}
	}
	return &Kind{Name: name}
}

// Parse reads the mapping of a sink of the kind. It reports mistakes through f, and returns nil if they leave the Target unknown.
func (k *Kind) Parse(f Field, j *Job) Sink { return k.parse(f, j) }

// OutletOf names the outlet that writes to a sink. Shards store the name.
func OutletOf(s Sink) string {
	if Named(s.Kind()).SharesOutlet {
		return s.Kind()
	}
	return s.Kind() + " " + s.Target()
}

// Exposes reports whether the readers of an outlet may see rows of a batch that fails.
func Exposes(outlet string) bool {
	name, _, _ := strings.Cut(outlet, " ")
	return slices.ContainsFunc(Kinds, func(k *Kind) bool { return k.Name == name && !k.Transactional })
}

// KindOf returns the kind of an outlet.
func KindOf(outlet string) *Kind {
	name, _, _ := strings.Cut(outlet, " ")
	return Named(name)
}

// ForFolds lists for a message the sinks that take a fold's rows, the shortest names first.
func ForFolds() string {
	var names []string
	for _, k := range Kinds {
		if k.ForFolds != "" {
			names = append(names, k.ForFolds)
		}
	}
	slices.SortStableFunc(names, func(a, b string) int { return cmp.Compare(len(a), len(b)) })
	last := len(names) - 1
	return strings.Join(names[:last], ", ") + ", or " + names[last]
}
