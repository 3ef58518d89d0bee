package job

import (
	"maps"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/processor/plan"
)

// Pinned is a version of something that a job's results depend on.
type Pinned struct {
	Name    string // such as expression, time, function.NAME, aggregate.NAME or format.NAME
	Version uint16
}

// versions holds the version of everything that a job may use, by name. A running job keeps the versions that it pinned, and the
// parser asks here which meaning to use. It is never changed once it is made.
type versions map[string]uint16

var firstVersions, newestVersions = versionsAt(1), versionsAt(UnknownFormat)

// of returns the version of a name in builtins, or 0 if the job may not use it.
func (v versions) of(name string) uint16 { return v[name] }

// has reports whether the job may use a name in builtins.
func (v versions) has(name string) bool { return v[name] > 0 }

// ofFormat reports whether these are all versions of a format, from which a new job chooses, and not the pins of a running one.
func (v versions) ofFormat() bool { return v.has("fold") && v.has("join") } // no job has both

// those returns the names that the job may use.
func (v versions) those(names ...string) []string { return lists.Filter(names, v.has) }

// versionsOf returns the versions that were pinned. What is not named is as in the first format.
func versionsOf(pins []Pinned) versions {
	v := maps.Clone(firstVersions)
	for _, p := range pins {
		if !p.ofShards() {
			v[p.Name] = p.Version
		}
	}
	if v.of("time") > 1 && !v.has("zones") {
		v["zones"] = 1 // they came together, and a job without a zone pins only the one
	}
	return v
}

// Announced returns the versions that this build has of everything a job may pin, sorted by name.
func Announced() []Pinned { return sortedPins(newestVersions) }

// Released returns the first versions of everything, sorted by name: what every build has that can run a job at all.
func Released() []Pinned { return sortedPins(firstVersions) }

// BuiltinsAt returns the versions that a new job may pin while a shard format is in force, sorted by name.
func BuiltinsAt(format uint32) []Pinned { return sortedPins(versionsAt(max(format, 1))) }

// UniqueRows returns the version by which a job deduplicates the rows that other jobs append. No file asks for it, so Announced and
// BuiltinsAt leave it out: a deployment adds it if it runs such jobs.
func UniqueRows() Pinned { return Pinned{plan.UniqueRowsPin, 1} }

// Builtins returns a version of each built-in and decoder that the job uses, sorted by name.
func (j *Job) Builtins() []Pinned { return sortedPins(j.uses()) }

func (j *Job) uses() map[string]uint16 {
	used := j.bare().Pins()
	for _, p := range WithEdition(j.SyntaxPins(), j.pinsEdition()) {
		used[p.Name] = p.Version
	}
	if j.hasSinkRules {
		used[sinkRulesPin] = 1
	}
	if j.bySource { // its sinks may have changed since
		used[plan.SourceOrderPin] = j.versions.of(plan.SourceOrderPin)
	}
	corrected, _ := j.corrections()
	for _, c := range corrected {
		used[c.name] = j.versions.of(c.name)
	}
	return used
}

// Pins of how a file is written.
const (
	syntaxPin  = "syntax."
	aliasesPin = syntaxPin + "aliases"
	listsPin   = syntaxPin + "lists"
	longPin    = syntaxPin + "long_expressions"
	foreverPin = syntaxPin + "forever"
	globalPin  = syntaxPin + "global"
	maxLagPin  = syntaxPin + "max_lag"
	autoPin    = syntaxPin + "partial_auto"

	namedEditionPin = syntaxPin + "edition"
	forDeliveryPin  = syntaxPin + "for_delivery"
	parallelismPin  = syntaxPin + "parallelism"
	outwardPin      = syntaxPin + "outward"
)

// SyntaxPins returns those of the job's Builtins that a build needs to read its file.
func (j *Job) SyntaxPins() (pins []Pinned) {
	if j.aliases {
		pins = append(pins, Pinned{aliasesPin, 1})
	}
	if j.namesEdition {
		pins = append(pins, Pinned{namedEditionPin, 1})
	}
	if j.saysForever {
		pins = append(pins, Pinned{foreverPin, 1})
	}
	if j.saysDelivery {
		pins = append(pins, Pinned{forDeliveryPin, 1})
	}
	if j.saysGlobal {
		pins = append(pins, Pinned{globalPin, 1})
	}
	if j.saysConsistent && !j.consistent {
		pins = append(pins, Pinned{plan.ConsistentPin, 1})
	}
	if j.longLists {
		pins = append(pins, Pinned{listsPin, 1})
	}
	if j.longExpressions {
		pins = append(pins, Pinned{longPin, 1})
	}
	if j.Emit.Auto {
		pins = append(pins, Pinned{autoPin, 1})
	}
	if j.Emit.MaxLag > 0 {
		pins = append(pins, Pinned{maxLagPin, 1})
	}
	if j.Last().saysOutward {
		pins = append(pins, Pinned{outwardPin, 1})
	}
	if j.parallelism > 0 || j.saysAuto {
		pins = append(pins, Pinned{parallelismPin, 1})
	}
	return pins
}

// KeepsResults reports whether the pin is one of a sink or of syntax. These change no result, so a running job may gain them.
func (p Pinned) KeepsResults() bool {
	return strings.HasPrefix(p.Name, sinks.PinPrefix) || strings.HasPrefix(p.Name, syntaxPin)
}

// KeepsCells reports whether the pin is known to change only what is made of the cells that topics give. A replay that gains it may
// begin with a copy of those. That holds for large rows too, except that the copy lacks the records which were too large,
// and for a peak filter on a topic, which begins at a cutover.
func (p Pinned) KeepsCells() bool {
	return slices.Contains([]string{plan.FilePin, plan.EditionPin, idlePin, totalsPin, computedPin, "sorted_slots", "busy_key", plan.OldNumbersPin, plan.DeliveryPin,
		sketchesPin, frequenciesPin, plan.OpenWindowsPin, plan.FixedEpochPin, plan.ConsistentPin, plan.LargeRowsPin, plan.PeakRowsPin, plan.PeakRecordsPin}, p.Name)
}

func sortedPins(versions map[string]uint16) []Pinned {
	return lists.Map(lists.SortedKeys(versions), func(name string) Pinned { return Pinned{name, versions[name]} })
}
