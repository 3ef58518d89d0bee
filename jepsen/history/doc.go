// Package history records what clients asked of an owned table and what they were told, and when: all times come from the
// recording process's clock, so that one operation is known to have ended before another one began. It writes and reads
// histories as lines of JSON.
package history
