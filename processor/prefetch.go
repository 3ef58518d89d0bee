//go:build (amd64 || arm64) && !purego

package processor

import "unsafe"

// prefetch has the processor bring memory into its cache, and does not wait for it. No address is wrong.
//
//go:noescape
func prefetch(from unsafe.Pointer, size int)
