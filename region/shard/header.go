package shard

import (
	"slices"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/region/shard/catalog"
	"github.com/watershed-db/watershed/region/shard/outbox"
)

// The second byte of an encoded command is the first format that has its kind and all that its body holds. It is a part of the hash
// chain, and Decode checks it. So the numbers in this file and in rules never change.

// FormatOf returns the format that must be in force for a command.
func FormatOf(c Command) uint32 { return uint32(commandFormat(c)) }

// commandFormat returns that byte.
func commandFormat(c Command) byte {
	if needs := max(catalog.LineageFormat(c), catalog.SkipFormat(c)); needs > 0 {
		return byte(needs)
	}
	if isCutOver(c) {
		return format.Newest
	}
	return max(rules[kind(c)].format, feedFormat(c), outboxFormat(c), fieldFormat(c))
}

// fieldFormat returns the format of the optional fields in a command about a generation or a table, or 0.
func fieldFormat(c Command) byte {
	if x, ok := c.(interface{ Parted() bool }); ok && x.Parted() {
		return 11
	}
	switch c := c.(type) {
	case interface{ Drawn() bool }:
		return formatIf(c.Drawn(), 2)
	case *Advance:
		return max(formatIf(c.Arrived != 0, 17), formatIf(c.Expiry != nil, 6))
	case *Idle:
		return formatIf(c.Through != 0, 17)
	case *SourceStopped:
		return formatIf(c.Cause != "", 17)
	case *UpdateGeneration:
		return max(formatIf(c.Edition, 18), formatIf(c.FixedEpoch, 17))
	case *Install:
		return formatIf(c.Failures > 0, 18)
	case *Absent:
		return formatIf(c.Absence.Excused, 18)
	case *Step:
		return formatIf(len(c.Cut.Commits) > 0, format.Newest)
	}
	return 0
}

// feedFormat is fieldFormat for the commands of feeders.
func feedFormat(c Command) byte {
	switch {
	case hasFeed(c, func(f *Feed) bool { return f.Withheld.Any }):
		return format.Newest
	case hasFeed(c, func(f *Feed) bool { return f.Cut != 0 }):
		return 19
	case tellsOfQuery(c):
		return 18
	}
	ahead := formatIf(hasFeed(c, func(f *Feed) bool { return f.Ahead || f.Arrived != 0 }), 17)
	switch c := c.(type) {
	case *Feeds:
		return max(formatIf(c.HasSlots(), 18), ahead)
	case *Feed:
		return max(ahead, formatIf(c.Partial || c.Torn || c.Caveats != Caveats{}, 13))
	case *FeedDone:
		return max(formatIf(c.Eager, 17), formatIf(len(c.Behind) > 0, 13))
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

// outboxFormat is fieldFormat for the commands about an outbox. The first case that applies counts.
func outboxFormat(c Command) byte {
	switch {
	case outbox.HandsOff(c), outbox.ClosesEagerly(c), outbox.SharesTarget(c):
		return 18
	case outbox.Delivering(c):
		return 17
	case outbox.Fills(c):
		return format.Newest
	case outbox.CopiesFrozen(c):
		return 19
	case outbox.Restates(c):
		return 18
	case outbox.Repairing(c):
		return 13
	case outbox.Refills(c):
		return 12
	case outbox.Staged(c):
		return 10
	case outbox.Shared(c):
		return 9
	}
	return 0
}

func formatIf(has bool, number byte) byte {
	if has {
		return number
	}
	return 0
}
