package main

import "testing"

// The measurement gives commands to shards by itself, so a change of the shard can break it and nothing else.
func TestShardsApplyEveryAdvanceOfTheWay(t *testing.T) {
	if err := measureWay(t.Context(), []string{"--job", "jobs/fill.yaml", "--events", "2000", "--every", "500", "--shards", "2", "--replicas", "1", "--rounds", "1"}); err != nil {
		t.Fatal(err)
	}
}
