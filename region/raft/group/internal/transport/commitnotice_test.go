package transport

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
)

func TestACommitNoticeIsPromptOnlyWhileSomebodyWaitsForFollowers(t *testing.T) {
	advance := func(tr *Transport) { sendEntry(tr, true) }
	for name, c := range map[string]struct {
		play func(*Transport)
		want time.Duration
	}{
		"a single command": {func(tr *Transport) { sendEntry(tr, false) }, noticeAfter},
		"an Advance":       {advance, unhurriedNoticeAfter},
		"an Advance during a watch": {func(tr *Transport) {
			tr.HurryCommitNotices(time.Second)
			advance(tr)
		}, batchedNoticeAfter},
		"an Advance after a watch": {func(tr *Transport) {
			tr.HurryCommitNotices(time.Second)
			<-time.After(2 * time.Second)
			advance(tr)
		}, unhurriedNoticeAfter},
		"a watch that begins after an Advance": {func(tr *Transport) {
			advance(tr)
			tr.HurryCommitNotices(time.Second)
		}, noticeAfter},
		"an Advance right after a single command": {func(tr *Transport) {
			sendEntry(tr, false)
			advance(tr)
		}, busyNoticeAfter},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tr, notices := new(Transport), make(chan time.Time, 1)
				n := &tr.commitNotices
				n.mu.to = map[raft.ServerID]*commitNotice{}
				n.leading = func() (term, commit uint64) { return 1, 7 }
				n.send = func(raft.ServerID, raft.ServerAddress, *raft.AppendEntriesRequest) { notices <- time.Now() }
				defer n.close()
				c.play(tr)
				played := time.Now()
				if got := (<-notices).Sub(played); got != c.want {
					t.Errorf("the follower is told after %v, want %v", got, c.want)
				}
			})
		})
	}
}

func sendEntry(tr *Transport, batched bool) {
	tr.DelayCommitNotices(batched)
	tr.commitNotices.sent("b", "b:1", &raft.AppendEntriesRequest{Term: 1, LeaderCommitIndex: 6, Entries: []*raft.Log{{Index: 7, Term: 1}}})
}
