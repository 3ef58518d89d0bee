package log

import (
	"errors"
	"fmt"
	"testing"
)

func TestAMessageDecidesTheCauseOnlyWhereThereIsNoCode(t *testing.T) {
	for _, c := range causes {
		err := fmt.Errorf("check events/0: %w: details", c.err)
		if CauseOf(err) != c.Cause || Cause("").OrFrom(err.Error()) != c.Cause {
			t.Errorf("%v has the cause %s, and its text %s; want %s", err, CauseOf(err), Cause("").OrFrom(err.Error()), c.Cause)
		}
	}
	quoting := errors.New(`the function failed: "records are gone"`)
	if cause := CauseOf(quoting).OrFrom(quoting.Error()); cause != OtherCause || cause.Mends() {
		t.Errorf("%v has the cause %s", quoting, cause)
	}
}
