// Package drill defines scripted failover drills: their files, what they leave broken, and whether a run passed. It starts
// nothing, waits for nothing and has no clock; times are durations since the drill began.
package drill
