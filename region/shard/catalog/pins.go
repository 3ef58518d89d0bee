package catalog

import (
	"slices"
	"strings"

	"github.com/watershed-db/watershed/processor/job"
	"github.com/watershed-db/watershed/processor/migrate"
)

// FormatOf returns the first format that has all of some pins.
func FormatOf(pins []job.Pinned) uint32 {
	format := uint32(1)
	for _, p := range pins {
		format = max(format, migrate.FormatOf(p.Name, p.Version))
	}
	return format
}

// updated returns the pins of a running job after a change in place whose command has others. The job loses its fixed epoch with those.
// Only a command of the previous release can also change its edition, or add the pins of sinks and syntax.
func updated(live, ofCommand []job.Pinned) []job.Pinned {
	pins := slices.Clone(live)
	for _, p := range ofCommand {
		if migrate.MayBeAdded(p.Name) && !job.HasPin(live, p.Name) {
			pins = append(pins, p)
		}
	}
	slices.SortFunc(pins, func(a, b job.Pinned) int { return strings.Compare(a.Name, b.Name) })
	return SetEdition(SetFixedEpoch(pins, HasFixedEpoch(live) && HasFixedEpoch(ofCommand)), HasEdition(ofCommand))
}

// HasEdition reports whether some pins have migrate.EditionPin.
func HasEdition(pins []job.Pinned) bool { return job.HasPin(pins, migrate.EditionPin) }

// SetEdition returns a copy of some pins, with or without migrate.EditionPin.
func SetEdition(pins []job.Pinned, has bool) []job.Pinned {
	return job.WithPin(pins, migrate.EditionPin, has)
}
