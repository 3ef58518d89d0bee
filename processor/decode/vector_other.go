//go:build !amd64 || purego

package decode

// hasVectors is false here: the scanners take every record.
var hasVectors = false

func follow(*piece, int, *byte, int, int) (stop, end int) { return 0, -1 }

func findSeparators([]byte, byte, []uint32) int { return -1 }
