package config

import (
	"cmp"
	"slices"

	"github.com/watershed-db/watershed/internal/edition"
)

// The variables of the environment that have the defaults of compatibility and edition.
const (
	CompatibilityVariable = "WATERSHED_COMPATIBILITY"
	EditionVariable       = "WATERSHED_EDITION"
)

// EditionChoice is what one place, such as a file or the environment, says of the edition. Both settings name the same value, so a place
// that has either one overrides both.
type EditionChoice struct{ Compatibility, Edition edition.Edition }

// Value returns the edition that is chosen.
func (c EditionChoice) Value() edition.Edition { return cmp.Or(c.Edition, c.Compatibility) }

// EditionChoice returns the node's two settings.
func (c Config) EditionChoice() EditionChoice { return EditionChoice{c.Compatibility, c.Edition} }

func (k *checker) edition(c EditionChoice) {
	k.refuse(c.Compatibility != "", "compatibility", "no such setting: running jobs keep their columns without it, and a new one gets other types by CAST",
		"(or %s) is not supported", CompatibilityVariable)
	k.refuse(c.Edition != "" && !slices.Contains(edition.Years, c.Edition), "edition", "2027 or none", "(or %s) is %.40q", EditionVariable, c.Edition)
}
