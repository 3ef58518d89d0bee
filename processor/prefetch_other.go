//go:build !(amd64 || arm64) || purego

package processor

import "unsafe"

func prefetch(unsafe.Pointer, int) {}
