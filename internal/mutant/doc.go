// Package mutant switches seeded bugs on, so that tests can show that they would see them. Without the build tag
// `mutant` every switch is a constant false and costs nothing; with it, the environment variable WATERSHED_MUTANT names
// the one that is on. The switch of a safety rule stands beside the code that keeps it, and others stand in
// jepsen/mutants.overlay. jepsen/mutants.md lists them all.
package mutant
