package supervisor

import (
	"context"
	"errors"
	"maps"
	"sync"
	"testing"
	"testing/synctest"
)

func TestRunnersFollowTheStateAndRestDuringAHold(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var mu sync.Mutex
		var wanted []string
		alive := map[string]int{}
		count := func(key string, n int) {
			mu.Lock()
			defer mu.Unlock()
			alive[key] += n
		}
		changed := make(chan struct{})
		mayEnd := make(chan struct{})
		errUnsure := errors.New("unsure")
		s := New(Config[string, string]{
			Changed: func() <-chan struct{} { return changed },
			Wanted:  func() []string { return wanted },
			Start: func(ctx context.Context, key string) (string, func()) {
				return key, func() {
					count(key, 1)
					defer count(key, -1)
					<-ctx.Done()
					<-mayEnd
				}
			},
			Quiesce: func(context.Context, string, func()) error { return errUnsure },
			Exempt:  func(key string) bool { return key == "b" },
		})
		go s.Run(t.Context())
		want := func(keys ...string) {
			synctest.Wait()
			wanted = keys
			changed <- struct{}{}
		}
		check := func(when string, a, b int) {
			t.Helper()
			synctest.Wait()
			if !maps.Equal(alive, map[string]int{"a": a, "b": b}) {
				t.Errorf("%s the runners are %v, want a:%d b:%d", when, alive, a, b)
			}
		}

		want("a")
		want()
		want("a", "b")
		check("while a is slow to end", 1, 1)
		close(mayEnd)
		check("after its end", 1, 1)
		release, err := s.Hold(t.Context())
		if !errors.Is(err, errUnsure) {
			t.Errorf("Hold returns %v, want the runner's error", err)
		}
		check("during a hold", 0, 1)
		release()
		check("after it", 1, 1)
		want("a")
		check("without b", 1, 0)
	})
}
