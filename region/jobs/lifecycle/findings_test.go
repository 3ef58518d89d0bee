package lifecycle

import (
	"errors"
	"fmt"
	"testing"
)

func TestAFileIsTooNewByTheTypeOfItsError(t *testing.T) {
	misleading := errors.New("x.sql:1:1: run watershed upgrade")
	for _, c := range []struct {
		err    error
		tooNew bool
	}{
		{misleading, false},
		{fmt.Errorf("wrapped: %w", tooNew{errors.New("any words")}), true},
		{needsReplay{misleading}, true},
	} {
		if f := findingsOf(c.err); f.tooNew != c.tooNew {
			t.Errorf("%v gives %+v", c.err, f)
		}
	}
}
