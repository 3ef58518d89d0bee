package transport

import (
	"testing"
	"time"

	"github.com/watershed-db/watershed/internal/poll"
)

const (
	patience  = 2 * time.Minute
	testShard = 7
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func awaitCondition(t testing.TB, what string, condition func() bool) {
	t.Helper()
	poll.Until(t, patience, what, condition)
}
