package cut

import "testing"

func TestACutPassesAPartOnlyWithItsRecords(t *testing.T) {
	shown := Cut{Offsets: offsets(8, 4), Times: times(80, 80)}
	part := shown.PartOf(shown.Times[1].Origin, 70)
	for name, c := range map[string]struct {
		cut  Cut
		want bool
	}{
		"the same":                        {shown, true},
		"the other origin makes up":       {Cut{Offsets: offsets(20, 3), Times: times(200, 75)}, false},
		"records wait beyond its time":    {Cut{Offsets: offsets(20, 4), Times: times(200, 69)}, false},
		"the origin has been quiet since": {Cut{Offsets: offsets(20, 4), Times: times(200, 70)}, true},
		"its log has lost records":        {Cut{Offsets: offsets(20, 3), Times: times(200, 200)}, true},
	} {
		if got := c.cut.Passes(part); got != c.want {
			t.Errorf("%s: %t", name, got)
		}
	}
}
