// Package snapshot keeps and sends the snapshots of a Raft group. A snapshot is a folder with the machine's checkpoint, in a
// Store. A Sender gives a follower's Receiver only the files that it lacks, and resumes after a broken connection.
package snapshot
