package service

import (
	"strings"
	"testing"

	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
)

func TestAFieldIsAbsentOnlyIfNoSourceHasIt(t *testing.T) {
	absent := []*regionv1.Suspicion{{What: "absent", Hint: "?"}}
	for _, test := range []struct {
		sights []*regionv1.Sight
		want   string
	}{
		{[]*regionv1.Sight{{Records: 1, Whole: true, Suspicions: absent}}, "absent?"},
		{[]*regionv1.Sight{{Records: 5000, Whole: true, Suspicions: absent}, {Records: 1, Whole: true}}, ""},
		{[]*regionv1.Sight{{Records: 600, Suspicions: absent}}, ""},
		{[]*regionv1.Sight{{Records: 600, Suspicions: absent}, {Records: 600, Suspicions: absent}}, "absent?, among the latest 1200"},
		{[]*regionv1.Sight{{Records: 2, Suspicions: []*regionv1.Suspicion{{What: "mixed", Proved: true}}}, {Records: 1}}, "mixed"},
	} {
		if got := strings.Join(suspicionsOf(test.sights), "; "); got != test.want {
			t.Errorf("%v: got %q, want %q", test.sights, got, test.want)
		}
	}
}
