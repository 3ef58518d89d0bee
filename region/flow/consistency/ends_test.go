package consistency

import (
	"reflect"
	"testing"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/processor/plan"
	"github.com/watershed-db/watershed/region/shard/cut"
)

func TestATopicThatTheShardsDoNotKnowIsAskedAbout(t *testing.T) {
	got := topicsToAsk(cut.Survey{showing(9, 5)}, []plan.Input{{Topic: "t"}, {Topic: "deposits"}, {Topic: "t"}})
	if want := (map[crdt.RegionID][]string{"east": {"deposits", "t"}}); !reflect.DeepEqual(got, want) {
		t.Errorf("it asks about %v, want %v", got, want)
	}
}
