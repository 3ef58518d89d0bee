// Package upkeep is the regular work of a shard's leader: which regions can be reached, which of their sources are idle,
// how far the horizon may rise, which marks stay pinned for other regions, the removal of abandoned copies and of obsolete
// versions, the cursors of last stages that another region sends, the comparison of replicas, and sessions and floors of
// tables that every region writes.
// Decider says what to propose; Run looks at the shard when something has changed or is due, and proposes it.
package upkeep
