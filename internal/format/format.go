// Package format numbers the formats of a shard's log and store. A running shard has one of the two that it names.
//
// A format rises whenever a log or a store may contain something new. A build writes nothing above the format that is in
// force, so two builds work side by side. DESIGN.md says how to add one.
package format

const (
	// Newest is the format of this release.
	Newest = 20
	// Previous is the format of the release before it. Package region/node/migrate converts older data.
	Previous = 19
)
