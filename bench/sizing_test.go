package main

import (
	"math"
	"testing"
)

func TestPricesAreFoundFromTheCostsThatTheyPredict(t *testing.T) {
	want := prices{Node: 6e-3, PeerNode: 5e-3, Shard: 2e-3, Record: 1e-6, Cell: 3e-6, Advance: 5e-4, PeerCell: 2e-6, PeerShard: 4e-3, Link: 50, Disk: 30}
	shapes := [4]shape{
		{shards: 32, jobs: 4, keys: fewKeys, records: 20_000},
		{shards: 4, jobs: 1, keys: fewKeys, records: 3_000_000},
		{shards: 4, jobs: 1, keys: manyKeys, records: 1_500_000, peer: true},
		{shards: 16, jobs: 1, keys: fewKeys, records: 1000, peer: true},
	}
	var costs [4]bill
	for i, advances := range [4]float64{6000, 200, 300, 100} {
		shapes[i].nodes = 3
		costs[i] = want.predict(shapes[i], 20, advances)
		costs[i].wall, costs[i].advances, costs[i].idle = 20, advances, want.idle(shapes[i])
	}
	got := pricesOf(shapes, costs)
	for _, x := range [][2]float64{{got.Node, want.Node}, {got.PeerNode, want.PeerNode},
		{got.Shard, want.Shard}, {got.Record, want.Record}, {got.Cell, want.Cell}, {got.Advance, want.Advance},
		{got.PeerCell, want.PeerCell}, {got.PeerShard, want.PeerShard}, {got.Link, want.Link}, {got.Disk, want.Disk}} {
		if !(math.Abs(x[0]/x[1]-1) < 1e-6) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	}
}
