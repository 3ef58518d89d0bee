// Package codec holds what the formats of region/raft/group share, on disk and on the wire: the checksum, the check of a version and
// its errors, and the bytes of a log entry.
package codec
