package deploycmd

import (
	"context"
	"testing"
	"testing/synctest"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestARaiseWaitsForTheRegionsThatFollow(t *testing.T) {
	const before, raised, never = 1, 2, 1 << 30
	for name, c := range map[string]struct {
		to        uint32
		without   []string
		silent    bool
		followsAt int // the look that finds the witness raised
		want      string
		looks     int // 0 for any number
	}{
		"a witness follows":     {to: raised, followsAt: 5, want: "2", looks: 5},
		"it never follows":      {to: raised, followsAt: never, want: "1"},
		"it is excluded":        {to: raised, without: []string{"tie"}, followsAt: never, want: "1", looks: 1},
		"it does not respond":   {to: raised, silent: true, want: "no answer", looks: 1},
		"nothing is being done": {followsAt: never, want: "1", looks: 1},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				looks := 0
				u, err := awaitRegions(t.Context(), func(context.Context) (*watershedv1.TopologyResponse, error) {
					looks++
					witness := &watershedv1.Region{Name: "tie", Shards: []*watershedv1.Shard{{Format: raised}, {Format: before}}}
					if c.silent {
						witness.Shards = nil
					} else if looks >= c.followsAt {
						witness.Shards[1].Format = raised
					}
					own := &watershedv1.Region{Name: "east", Shards: []*watershedv1.Shard{{Format: raised}}}
					return &watershedv1.TopologyResponse{Region: "east", Regions: []*watershedv1.Region{own, witness}}, nil
				}, c.to, c.without)
				if err != nil {
					t.Fatal(err)
				}
				if got := formatOf(u.Others[0].InForce); got != c.want || c.looks > 0 && looks != c.looks {
					t.Errorf("the witness is at %s after %d looks, want %s after %d", got, looks, c.want, c.looks)
				}
			})
		})
	}
}
