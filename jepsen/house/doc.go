// Package house checks the tree itself: which package may import which, how long a file and a function may be, that each
// package has a doc comment, and that the manual's links resolve and its length stays within a limit. It holds only tests.
package house
