// Package stack spares short-lived goroutines the growing of their stacks.
package stack

// size is what a goroutine needs that proposes a command, or writes to a socket or a database.
const size = 12 << 10

// Grow makes room on the stack of a goroutine that has just begun. Go would otherwise double it several times on the way, and
// adjust every frame each time.
//
//go:noinline
func Grow() {
	var room [size]byte
	keep(&room)
}

//go:noinline
func keep(*[size]byte) {}
