//go:build (amd64 || arm64) && !purego

package prefetch

import "unsafe"

// Bytes has the processor bring memory into its cache, and does not wait for it. No address is wrong.
//
//go:noescape
func Bytes(from unsafe.Pointer, size int)
