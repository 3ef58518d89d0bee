// Package prefetch loads memory into the processor's cache before it is needed.
package prefetch
