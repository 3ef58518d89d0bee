//go:build !purego

package decode

import "golang.org/x/sys/cpu"

// canFollow says that this processor runs follow.
var canFollow = cpu.X86.HasAVX2 && cpu.X86.HasBMI1

// follow compares a record from byte at with the pieces from number from. It stops behind the text of the last piece, or of one whose value is not
// plain, and returns that piece and place. The place is -1 where the record differs.
//
// Plain are texts of ASCII without escapes, numbers below 32 bytes without an exponent (wanted ones of at most 15 digits), and true, false and
// null where they are not wanted. It loads up to overRead bytes behind the record.
//
//go:noescape
func follow(pieces *piece, from int, record *byte, size, at int) (stop, end int)
