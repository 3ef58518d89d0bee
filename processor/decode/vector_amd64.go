//go:build !purego

package decode

import "golang.org/x/sys/cpu"

// hasVectors says that this CPU supports follow and findSeparators.
var hasVectors = cpu.X86.HasAVX2 && cpu.X86.HasBMI1 && cpu.X86.HasPOPCNT

// follow compares a record from byte at with the pieces from number from. It stops behind the text of the last piece, or of one whose value is not
// plain, and returns that piece and place. The place is -1 where the record differs.
//
// Plain are texts of ASCII without escapes, numbers below 32 bytes without an exponent (wanted ones of at most 15 digits), and true, false and
// null where they are not wanted. It loads up to overRead bytes behind the record.
//
//go:noescape
func follow(pieces *piece, from int, record *byte, size, at int) (stop, end int)

// findSeparators writes the positions of the separators in a record of at least 32 bytes, and returns their number. ends
// needs room for eight more. It returns -1 if there is not, or if the record has a quote, a line break or a byte beyond
// ASCII.
//
//go:noescape
func findSeparators(record []byte, separator byte, ends []uint32) (n int)
