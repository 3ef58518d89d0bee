package nodecmd

import "testing"

func TestTheHeapLeavesRoomForResidentCode(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct{ live, code, collections, want int64 }{
		"little code":                     {live: 50, code: 20, collections: 100, want: 200},
		"much code":                       {live: 50, code: 90, collections: 100, want: 138},
		"a heap that is large for a time": {live: 160, code: 90, collections: 3, want: 138},
		"a heap that stays large":         {live: 160, code: 90, collections: 100, want: 195},
		"a heap that does not fit":        {live: 250, code: 90, collections: 100, want: 200},
	} {
		l, got := heapLimit{shared: 256 * mib, most: 200 * mib}, int64(0)
		for range c.collections {
			got = l.next(c.live*mib, c.code*mib)
		}
		if got/mib != c.want {
			t.Errorf("%s: the limit is %d MiB, want %d", name, got/mib, c.want)
		}
	}
}
