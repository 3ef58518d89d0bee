// Package ownedtable applies the entries of an owned log. It keeps the rows of tables, the sessions that make each write count
// once, the data to roll an entry back, and the ledger of what was cut off. It stores all this as small values under one
// prefix, through an interface. It decides nothing about ownership; failover/election does, and its Record changes in the
// same write. It has no clock: time comes with the entries.
package ownedtable
