// Package mutant switches seeded bugs on. Only overlays and tests import it; see jepsen/mutants.md. With the build tag `mutant`,
// the environment variable WATERSHED_MUTANT names the bug that is on.
package mutant
