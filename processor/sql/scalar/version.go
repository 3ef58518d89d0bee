package scalar

import "github.com/watershed-db/watershed/processor/sql/translation"

// Version is a version of the translation, with the types that it gives.
type Version struct {
	translation.Version
	Types Types
}

// Newest is the version of reads and new jobs.
var Newest = Version{Version: translation.Newest}

// Types names a variant of a version for consumers that were written against release 139ff7e5. It has all other corrections.
// Empty means the version's own types. Jobs record the name.
type Types string

const (
	// OldNumbers gives quotients and casts to numeric the types that they have in that release.
	OldNumbers Types = "old numbers"
	// OldLayout also has its times: they have milliseconds, and a date is its midnight.
	OldLayout Types = "old layout"
)

// HasNumerics reports whether quotients and casts to numeric are decimals without a fixed scale.
func (v Version) HasNumerics() bool { return v.Has(translation.Numerics) && v.Types == "" }

// HasTimeTypes reports whether times keep their microseconds, and dates have a type of their own.
func (v Version) HasTimeTypes() bool { return v.Has(translation.TimeTypes) && v.Types != OldLayout }
