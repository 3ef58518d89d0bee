// Package datadir is a node's data folder: whose it is, its lock, and the small files that say how far the node has come.
// Each file is replaced atomically and durably. Errors are one line, and name the folder.
package datadir
