//go:build !amd64 || purego

package decode

// canFollow is false here: the scanner takes every record.
var canFollow = false

func follow(*piece, int, *byte, int, int) (stop, end int) { return 0, -1 }
