package transport

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/raft"
)

// A follower learns what is committed from the leader's next message. While entries are in progress that comes soon. After
// the last entry Raft would wait for CommitTimeout, which is long, since most of what an idle group costs is its leader
// repeating itself. So the transport remembers what it sent last. If nothing has followed, it sends the commit index in the
// message that Raft would use: an AppendEntries without entries, after those that were sent.

const (
	// noticeAfter is how long after an entry was sent a follower is first told that it is committed.
	noticeAfter = 15 * time.Millisecond
	// batchedNoticeAfter is the same where workers flush. Their next Advances may tell it sooner than that, at no cost.
	batchedNoticeAfter = 30 * time.Millisecond
	// busyNoticeAfter is the same while batches follow each other within twice that time. It outlasts the default flush interval.
	busyNoticeAfter = 50 * time.Millisecond
	// unhurriedNoticeAfter is the same while nobody waits for the followers' state. It outlasts the flush intervals of a busy node.
	unhurriedNoticeAfter = 500 * time.Millisecond
	// CommitWithin is about the longest that a command takes from its submission to its commit on a healthy node.
	CommitWithin = 200 * time.Millisecond
	// noticeTries is how often the leader checks whether the entry is committed, each time after twice the pause.
	noticeTries = 6
)

// commitNotices are those of one group's transport, by follower.
type commitNotices struct {
	send func(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest)
	// leading returns the term at which this node leads, 0 where it doesn't, and its commit index.
	leading func() (term, commit uint64)
	batched atomic.Bool // the last command was one of a batch

	mu struct {
		sync.Mutex
		closed  bool
		hurried time.Time // until when somebody waits for the followers' state
		to      map[raft.ServerID]*commitNotice
	}
}

// commitNotice is what one follower is still to be told.
type commitNotice struct {
	id     raft.ServerID
	target raft.ServerAddress
	timer  *time.Timer
	tries  int
	sentAt time.Time                 // the last entries
	args   raft.AppendEntriesRequest // as it will be sent: its previous entry is the last one sent
	told   uint64                    // the commit index in the last message
}

// sent records a message to a follower.
func (n *commitNotices) sent(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest) {
	if len(args.Entries) == 0 {
		return
	}
	last := args.Entries[len(args.Entries)-1]
	n.mu.Lock()
	defer n.mu.Unlock()
	if n.mu.closed {
		return
	}
	to, now, after := n.mu.to[id], time.Now(), batchedNoticeAfter
	switch {
	case !n.batched.Load():
		after = noticeAfter
	case now.After(n.mu.hurried):
		after = unhurriedNoticeAfter
	case to != nil && now.Sub(to.sentAt) < 2*busyNoticeAfter:
		after = busyNoticeAfter
	}
	if to == nil {
		to = &commitNotice{id: id}
		n.mu.to[id] = to
		to.timer = time.AfterFunc(after, func() { n.fire(to) })
	} else {
		to.timer.Reset(after)
	}
	to.target, to.tries, to.told = target, 0, args.LeaderCommitIndex
	to.args, to.sentAt = *args, now
	to.args.Entries, to.args.PrevLogEntry, to.args.PrevLogTerm = nil, last.Index, last.Term
}

// fire tells a follower how much is committed of what it was sent, and repeats that until all of it is.
func (n *commitNotices) fire(to *commitNotice) {
	term, commit := n.leading()
	n.mu.Lock()
	args := to.args
	if n.mu.closed || args.Term != term {
		n.mu.Unlock()
		return
	}
	args.LeaderCommitIndex = min(commit, args.PrevLogEntry)
	news := args.LeaderCommitIndex > to.told
	to.told = max(to.told, args.LeaderCommitIndex)
	to.tries++
	if to.told < args.PrevLogEntry && to.tries < noticeTries {
		to.timer.Reset(noticeAfter << to.tries)
	}
	id, target := to.id, to.target
	n.mu.Unlock()
	if news {
		n.send(id, target, &args)
	}
}

// hurry makes notices prompt for a while, also those that are pending.
func (n *commitNotices) hurry(duration time.Duration) {
	now := time.Now()
	n.mu.Lock()
	defer n.mu.Unlock()
	if now.After(n.mu.hurried) && !n.mu.closed {
		for _, to := range n.mu.to {
			if to.told < to.args.PrevLogEntry {
				to.timer.Reset(noticeAfter)
			}
		}
	}
	if until := now.Add(duration); until.After(n.mu.hurried) {
		n.mu.hurried = until
	}
}

// close ends all of them; one that is being sent may still be.
func (n *commitNotices) close() {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.mu.closed = true
	for _, to := range n.mu.to {
		to.timer.Stop()
	}
}

// DelayCommitNotices says whether the last command was one of a batch. The next batch then tells followers the commit index soon enough.
func (t *Transport) DelayCommitNotices(batched bool) {
	t.commitNotices.batched.Store(batched)
	if !batched {
		t.commitNotices.hurry(CommitWithin) // a batch that follows must not delay this command's notice
	}
}

// HurryCommitNotices says that somebody waits for the followers' state during the next duration.
func (t *Transport) HurryCommitNotices(duration time.Duration) { t.commitNotices.hurry(duration) }

// sendCommitNotice sends a follower just the commit index. If that fails, Raft's next message covers it.
func (t *Transport) sendCommitNotice(id raft.ServerID, target raft.ServerAddress, args *raft.AppendEntriesRequest) {
	if stalled, _ := t.stall(); !stalled {
		_ = t.call(id, target, args, new(raft.AppendEntriesResponse))
	}
}
