package router

import (
	"sync/atomic"
	"time"
)

const (
	// FollowEvery is how often a node with followers tells the others.
	FollowEvery = time.Second
	// followedFor is how long that holds.
	followedFor = 5 * FollowEvery
)

// followers knows when the region last had a follower: a watcher or a local read, which sees only what workers have flushed by themselves.
type followers struct {
	told, heard atomic.Pointer[time.Time] // nil: never
}

// Follow tells all nodes that this one serves a follower, unless it has just done so. It does not wait.
func (r *Router) Follow() {
	now, told := time.Now(), r.followers.told.Load()
	if told != nil && now.Sub(*told) < FollowEvery/2 || !r.followers.told.CompareAndSwap(told, &now) {
		return
	}
	r.HeardOfFollower()
	for other := range r.others() {
		other.add(now, func(q *request) { q.Followed = true })
	}
}

// HeardOfFollower notes that some node serves a follower.
func (r *Router) HeardOfFollower() { r.followers.heard.Store(new(time.Now())) }

// Followed reports whether some node has served a follower lately.
func (r *Router) Followed() bool {
	heard := r.followers.heard.Load()
	return heard != nil && time.Since(*heard) < followedFor
}
