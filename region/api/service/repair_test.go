package service

import (
	"testing"
	"time"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/flow/emission"
)

func TestARepairFailsAtASinkThatKeepsFailing(t *testing.T) {
	var blocked blockages
	for _, x := range []struct {
		second  int64
		blocked bool
		want    string
	}{{0, true, emission.Running}, {20, false, emission.Running}, {40, true, emission.Running}, {69, true, emission.Running}, {70, true, emission.Failed}} {
		list := mergeRepairs([]*watershedv1.SinkRepair{{State: emission.Running}, {State: emission.Running, Blocked: x.blocked}})
		if blocked = blocked.giveUp(list, time.Unix(x.second, 0)); list[0].GetState() != x.want {
			t.Errorf("after %d s: %v; want %s", x.second, list[0], x.want)
		}
	}
}
