package cut

import (
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/region/shard/catalog"
)

func TestARescaleStopsAtTheLatestCutAndNotAtThePoints(t *testing.T) {
	points := Cut{Offsets: offsets(9, 9), Times: times(20, 20)}
	stop := catalog.Stop{Offsets: points.Offsets}
	if got := points.NarrowedBy(stop); !reflect.DeepEqual(got, points) {
		t.Errorf("a Stop without a cut gives %+v", got)
	}
	earlier, latest := Cut{Offsets: offsets(1, 2), Times: times(10, 10)}, Cut{Offsets: offsets(3, 2), Times: times(20, 20)}.WithCommitTime("east", 15)
	stop = stop.Max(catalog.Stop{Times: latest.InStop()}).Max(catalog.Stop{Times: earlier.InStop()})
	if got := points.NarrowedBy(stop); !reflect.DeepEqual(got, latest) {
		t.Errorf("it stops at %+v, want %+v", got, latest)
	}
}
