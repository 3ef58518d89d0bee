// Package history records what clients of an owned table asked, what they were told, and when. All times come from the recording
// process's clock, so that one operation is known to have ended before another one began. It writes and reads histories as lines
// of JSON.
package history
