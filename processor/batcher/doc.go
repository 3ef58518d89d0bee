// Package batcher turns the records of a job's sources into Advances for its shards. It has an operator for each source and batches for
// each shard, and knows how far each shard has each source, so that no record is lost or counts twice.
//
// It is pure. Package worker connects it to logs and a region's shards, and package bounded to files.
package batcher
