// Package mirrorv1 is the protocol by which mirrors and nodes translate the offsets of consumer groups. It is not a public API.
package mirrorv1
