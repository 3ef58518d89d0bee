package nodecmd

import (
	"os"
	"runtime/debug"
	"slices"

	"github.com/watershed-db/watershed/region/config"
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
	limit := c.Heap() - c.CodeMemory()
	if info, ok := debug.ReadBuildInfo(); !ok || !slices.Contains(info.Settings, debug.BuildSetting{Key: "CGO_ENABLED", Value: "1"}) {
		limit += c.Databases() // without C, Pebble takes its memory from the heap
	}
	debug.SetMemoryLimit(int64(limit))
	debug.SetGCPercent(200)
	return nil
}
