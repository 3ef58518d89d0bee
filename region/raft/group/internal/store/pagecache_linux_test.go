package store

import (
	"bytes"
	"testing"

	"github.com/hashicorp/raft"
	"golang.org/x/sys/unix"
)

// Direct I/O refuses a write that is not in whole pages, so this needs real files.
func TestEntriesOfAnySizeComeBackFromARealSegment(t *testing.T) {
	dir := t.TempDir()
	s, err := openTestLog(dir, nil, func(err error) { t.Error(err) })
	succeed(t, err)
	l := logWithSegments(t, s)
	var all []*raft.Log
	for _, sizes := range [][]int{{maxRoundWrite + 1}, {pageBytes + 1, 10, 3 << 20, 2 * pageBytes}, {32 * pageBytes}} {
		first := len(all)
		for _, size := range sizes {
			all = append(all, sizedEntry(uint64(len(all)+1), 1, size))
		}
		succeed(t, l.StoreLogs(all[first:]))
	}

	fd := l.segments.mu.file.Fd()
	var stat unix.Statx_t
	allowed := unix.Statx(int(fd), "", unix.AT_EMPTY_PATH, unix.STATX_DIOALIGN, &stat) == nil && stat.Dio_offset_align > 0 && stat.Dio_offset_align <= pageBytes
	flags, err := unix.FcntlInt(fd, unix.F_GETFL, 0)
	succeed(t, err)
	if direct := flags&unix.O_DIRECT != 0; direct != allowed {
		t.Errorf("direct I/O is allowed: %v, and used: %v", allowed, direct)
	}
	succeed(t, s.Close())

	s, err = openTestLog(dir, nil, func(err error) { t.Error(err) })
	succeed(t, err)
	defer s.Close()
	l = logWithSegments(t, s)
	for _, want := range all {
		var got raft.Log
		succeed(t, l.GetLog(want.Index, &got))
		if !bytes.Equal(got.Data, want.Data) {
			t.Errorf("entry %d has other data", want.Index)
		}
	}
}
