package shard

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/region/internal/state/outbox"
	"github.com/watershed-db/watershed/region/internal/state/registry"
)

// A shard's log and store have a format, a number that rises whenever they may contain something new: a kind of command, a
// new body for an old kind, or a stored record. A build knows all formats up to Format. It writes nothing above the format
// in force, which is part of the shard's state (State.Format) and rises only through a Raise. So nodes of two builds work
// side by side, and the newer build can be rolled back until the region raises its format. Likewise, a job pins only
// versions of built-ins that every node knows.

// FormatOf returns the format that must be in force for a command.
func FormatOf(c Command) uint32 { return uint32(commandFormat(c)) }

// commandFormat is the first format that has a command: its kind, and what its body holds.
func commandFormat(c Command) byte {
	if needs := max(registry.LineageFormat(c), registry.SkipFormat(c)); needs > 0 {
		return byte(needs)
	}
	if isCutOver(c) {
		return format.Newest
	}
	if x, ok := c.(interface{ Parted() bool }); ok && x.Parted() {
		return format.TableParts
	}
	if needs := feedFormat(c); needs > 0 {
		return needs
	}
	if x, ok := c.(*Feeds); ok && x.HasSlots() {
		return format.SharedFeeds
	}
	if tellsOfQuery(c) {
		return format.WholeJoins
	}
	if x, ok := c.(*Install); ok && x.Failures > 0 {
		return format.Inheritance
	}
	if outbox.HandsOff(c) {
		return format.Parallelism
	}
	if outbox.ClosesEagerly(c) {
		return format.EagerSinks
	}
	if followsSinkRules(c) {
		return format.SinkWriters
	}
	if delivers(c) {
		return format.Delivery
	}
	if x, ok := c.(*UpdateGeneration); ok && x.FixedEpoch {
		return format.FixedEpoch
	}
	if x, ok := c.(*SourceStopped); ok && x.Cause != "" {
		return format.StopCauses
	}
	if x, ok := c.(*Feed); ok && (x.Partial || x.Torn || x.Caveats != Caveats{}) {
		return format.Repair
	}
	if x, ok := c.(*FeedDone); ok && len(x.Behind) > 0 {
		return format.Marks
	}
	if x, ok := c.(*Advance); ok && x.Expiry != nil {
		return format.Expiry
	}
	if needs := outboxFormat(c); needs > 0 {
		return needs
	}
	if x, ok := c.(interface{ Drawn() bool }); ok && x.Drawn() {
		return max(rules[kind(c)].format, format.DrawnActors)
	}
	return rules[kind(c)].format
}

// feedFormat returns the format that a command's Feeds need for withheld rows or a cut, or 0.
func feedFormat(c Command) byte {
	switch {
	case hasFeed(c, func(f *Feed) bool { return f.Withheld.Any }):
		return format.Withheld
	case hasFeed(c, func(f *Feed) bool { return f.Cut != 0 }):
		return format.Consistent
	}
	return 0
}

// hasFeed reports whether a command has a Feed that passes a test.
func hasFeed(c Command, test func(*Feed) bool) bool {
	switch c := c.(type) {
	case *Feed:
		return test(c)
	case *Feeds:
		return slices.ContainsFunc(c.List, test)
	}
	return false
}

// outboxFormat is the first format that has a command's repair or handover, or 0.
func outboxFormat(c Command) byte {
	switch {
	case outbox.Fills(c):
		return format.Filling
	case outbox.CopiesFrozen(c):
		return format.FrozenCopy
	case outbox.Restates(c):
		return format.Restating
	case outbox.Repairing(c):
		return format.Repair
	case outbox.Refills(c):
		return format.Refill
	case outbox.Staged(c):
		return format.Stages
	case outbox.Shared(c):
		return format.Lineages
	}
	return 0
}

// delivers reports whether a command has a field of format.Delivery.
func delivers(c Command) bool {
	switch c := c.(type) {
	case *Advance:
		return c.Arrived != 0
	case *Feed:
		return c.Ahead || c.Arrived != 0
	case *Feeds:
		return slices.ContainsFunc(c.List, func(f *Feed) bool { return delivers(f) })
	case *FeedDone:
		return c.Eager
	case *Idle:
		return c.Through != 0
	}
	return outbox.Delivering(c)
}

// followsSinkRules reports whether a command needs format.SinkWriters.
func followsSinkRules(c Command) bool {
	switch c := c.(type) {
	case *UpdateGeneration:
		return c.Edition
	case *Absent:
		return c.Absence.Excused
	}
	return outbox.SharesTarget(c)
}

// checkPins refuses pins of a format that is not in force.
func (s *State) checkPins(name string, pins []job.Pinned) error {
	if f := registry.FormatOf(pins); f > s.Format {
		return fmt.Errorf("%w: job %s uses features of storage format %d, but format %d is in force: run `watershed upgrade --to %[3]d`", ErrInvalid, name, f, s.Format)
	}
	return nil
}

func newerFormat(what string, has uint64) error {
	return fmt.Errorf("%w: %s has storage format %d, and this build knows formats up to %d; upgrade this node", registry.ErrNewer, what, has, Format)
}

// Raise puts a format in force: from here on the log and the store may hold what only builds that know it can read. The proposer
// makes sure that every node of the region knows it; a replica that doesn't stops. A format below the current one changes nothing.
type Raise struct{ Format uint32 }

func (c *Raise) AppendBody(b []byte) []byte { return appendUvarint(b, uint64(c.Format)) }

func (c *Raise) ReadBody(r *registry.Reader) { c.Format = r.Uint32() }

// check refuses a format that this build doesn't know.
func (c *Raise) check() error {
	if c.Format > Format {
		return newerFormat("the shard that is raised", uint64(c.Format))
	}
	return nil
}

// First lists the commands that a shard is given when a format comes into force. They are idempotent.
func First(format uint32) []Command { return firstNext(format) }

// Raising lists the commands that bring a shard to a format from any earlier one, in order.
func Raising(to uint32) []Command { return raising(to, First) }

func raising(to uint32, first func(format uint32) []Command) []Command {
	var out []Command
	for format := uint32(1); format <= to; format++ {
		out = append(out, &Raise{Format: format})
		out = append(out, first(format)...)
	}
	return out
}

func (a *applier) raiseFormat(c *Raise) {
	if c.Format <= a.st.Format {
		a.end(Duplicate, "")
		return
	}
	beginsRepairs := a.st.Format < format.Repair && c.Format >= format.Repair
	a.st.Format = c.Format
	for _, g := range a.st.Generations() {
		if beginsRepairs && a.st.EmitsAny(g) {
			for box := range a.outboxes(a.edit(g.ID)) {
				box.BeginRepairs()
			}
		}
	}
	a.followRules()
	if c.Format == format.Newest {
		a.refeedFailed()
	}
	a.Set(formatKey(), appendUvarint([]byte{registry.RecordVersion}, uint64(c.Format)))
	a.end(Applied, "")
}

// readFormat reads the record of the format in force; without one that is 1.
func readFormat(record []byte, known bool) (uint32, error) {
	if !known {
		return 1, nil
	}
	r := readerOf(record)
	r.RecordVersion()
	format := r.Uint32()
	if err := r.Done(); err != nil {
		return 0, fmt.Errorf("%w: decode the shard's format version: %w", registry.ErrState, err)
	}
	if format > Format {
		return 0, fmt.Errorf("%w: %w", registry.ErrState, newerFormat("the shard", uint64(format)))
	}
	return format, nil
}

// Formats returns the versions of what this package writes into logs and stores, by name.
func Formats() map[string]int {
	return map[string]int{"shard": Format, "shard record": registry.RecordVersion}
}
