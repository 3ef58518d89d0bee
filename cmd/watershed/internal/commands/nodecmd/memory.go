package nodecmd

import (
	"os"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"slices"
	"time"

	"github.com/watershed-db/watershed/region/base/config"
)

// tuneGC sets the garbage collector up for a node, unless the environment does. The caller keeps the result alive.
//
// With a limit on the node's memory, the collector runs when the heap has tripled or reaches its part of the limit. Without one it runs
// when the heap has doubled. For a node that holds little, that is several times a second, and readers then wait for a processor. So the
// result is a ballast: memory that counts as heap, but is never touched, and so never taken from the machine.
func tuneGC(c config.Config) (ballast []byte) {
	if os.Getenv("GOGC") != "" || os.Getenv("GOMEMLIMIT") != "" {
		return nil
	}
	if c.Memory == 0 {
		return make([]byte, 64<<20)
	}
	l := &heapLimit{most: int64(c.Heap()), shared: int64(c.Memory - c.Databases())}
	if info, ok := debug.ReadBuildInfo(); !ok || !slices.Contains(info.Settings, debug.BuildSetting{Key: "CGO_ENABLED", Value: "1"}) {
		l.most += int64(c.Databases()) // without C, Pebble takes its memory from the heap
		l.shared = int64(c.Memory)
	}
	debug.SetMemoryLimit(l.most)
	debug.SetGCPercent(200)
	l.followCollections()
	return nil
}

// heapLimit divides a node's memory between Go's runtime and the program's code. How much of the code is resident is up to the kernel, which
// maps far more of it than a node uses. So that is measured.
type heapLimit struct {
	shared int64 // by both
	most   int64 // of that for the runtime
	live   int64 // the mean of the heap after recent collections

	unmapped time.Time // when the code last was
}

// unmapEvery is the least time between two attempts to get rid of code that only the start, or a rare request, has needed.
const unmapEvery = 10 * time.Second

// next returns the runtime's limit, given the live heap and the resident code. The kernel takes unused code back when memory is short. So
// the limit stays above what the collector needs to finish a cycle, rather than have it run all the time.
func (l *heapLimit) next(live, code int64) int64 {
	const smoothing, runtimeOwn = 8, 16 << 20
	l.live += (live - l.live) / smoothing
	// The limit is soft: a burst of wide rows passes it by up to 15 MiB before a cycle ends. Nor does it count the program's variables.
	overshoot := 24<<20 + l.shared/64
	return min(max(l.shared-code-overshoot, l.live+l.live/8+runtimeOwn), l.most)
}

// followCollections sets the limit anew after each collection, so an idle node does nothing for it.
func (l *heapLimit) followCollections() {
	runtime.AddCleanup(new(*byte), func(l *heapLimit) {
		code := residentCode() // before any is unmapped, since much of that returns at once
		if code > l.shared-l.most && time.Since(l.unmapped) >= unmapEvery {
			unmapCode()
			l.unmapped = time.Now()
		}
		live := []metrics.Sample{{Name: "/gc/heap/live:bytes"}}
		metrics.Read(live)
		debug.SetMemoryLimit(l.next(int64(live[0].Value.Uint64()), code))
		l.followCollections()
	}, l)
}
