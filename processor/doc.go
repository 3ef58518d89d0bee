// Package processor names what the engine calls outside itself: the schema registries of regions, and user functions. The engine is in the
// packages below this one, and DESIGN.md has their order.
package processor
