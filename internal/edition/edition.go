// Package edition orders the sets of defaults that a deployment or a job can choose. The settings compatibility and edition both name
// one: the first an earlier release, and the second a year. The package is pure.
package edition

import "slices"

// Edition is a set of defaults, as users write it. Empty means that none is named, which has the effect of None.
type Edition string

// The editions, the oldest first.
const (
	ThirdRelease  Edition = "139ff7e5"
	FourthRelease Edition = "23dfad1a"
	FifthRelease  Edition = "cb6af059"
	None          Edition = "none"
	Of2027        Edition = "2027"

	Newest = Of2027
)

var (
	// Releases are the values of the setting compatibility.
	Releases = []Edition{ThirdRelease, FourthRelease, FifthRelease}
	// Years are the values of the setting edition. Jobs store their index, so new ones go at the end.
	Years = []Edition{None, Of2027}

	ordered = slices.Concat(Releases, Years)
)

// Before reports whether an edition is older than another. One that this build does not know counts as None.
func (e Edition) Before(other Edition) bool { return e.rank() < other.rank() }

func (e Edition) rank() int {
	if !slices.Contains(ordered, e) {
		e = None
	}
	return slices.Index(ordered, e)
}

// Autoscales reports whether a job's parallelism is auto by default, and not all.
func (e Edition) Autoscales() bool { return !e.Before(Of2027) }

// ExpiresJoins reports whether a script's state TTL is the default of join.ttl, in the jobs that this suits.
func (e Edition) ExpiresJoins() bool { return !e.Before(Of2027) }

// SortsJoins reports whether range joins sort their sides by default even if that gives a job's rows other keys, or breaks ties otherwise.
func (e Edition) SortsJoins() bool { return !e.Before(Of2027) }
