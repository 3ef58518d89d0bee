package sandbox

import (
	"runtime"
	"strings"
	"testing"
	"time"
)

func TestAPlayThatOutgrowsItsMemoryOrTimeIsEnded(t *testing.T) {
	runtime.GC() // it measures the live heap
	if err := watchBounds(t.Context(), time.Hour, 1); !strings.Contains(err.Error(), "memory") {
		t.Error(err)
	}
	if err := watchBounds(t.Context(), time.Nanosecond, maxHeap); !strings.Contains(err.Error(), "has not ended") {
		t.Error(err)
	}
}
