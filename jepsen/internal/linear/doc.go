// Package linear decides whether a recorded history of an owned table is linearizable: whether a single copy of the table
// could have produced it, with each operation taking effect at some instant between its call and its answer.
package linear
