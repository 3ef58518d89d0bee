package streak

import (
	"errors"
	"io"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
)

func TestAnErrorIsToldOnceItHasLasted(t *testing.T) {
	const never = time.Hour
	for _, test := range []struct {
		err         error
		every, want time.Duration
	}{
		{kerr.KafkaStorageError, time.Second, 5 * time.Second},
		{kerr.NotLeaderForPartition, time.Second, 30 * time.Second},
		{kerr.NotLeaderForPartition, time.Minute, never},
		{io.EOF, time.Second, never},
	} {
		var s Streak
		var after time.Duration
		for after < never && !errors.Is(s.Add(test.err, time.Unix(0, 0).Add(after)), test.err) {
			after += test.every
		}
		if after != test.want {
			t.Errorf("%v every %s is told after %s, want %s", test.err, test.every, after, test.want)
		}
	}
}
