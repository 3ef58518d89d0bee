// Package relay takes the rows of one stage of a job into the next, as package batcher takes records into the first. A Relay gathers the
// slots that rows add or withdraw. A Projector computes the rows of a select that stores none.
package relay
