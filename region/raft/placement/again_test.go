package placement

import (
	"errors"
	"slices"
	"testing"
)

// withoutD returns a table of a, b and c, from which d was removed.
func withoutD(t *testing.T) *Table {
	t.Helper()
	table, err := Found([]Node{node("a", "", 1), node("b", "", 1), node("c", "", 1), node("d", "z", 2)}, 4, 3)
	if err == nil {
		table, err = table.Drain("d")
	}
	if err != nil {
		t.Fatal(err)
	}
	table.Nodes[3].State, table.Nodes[3].Leave = Removed, true
	return table
}

func TestOnlyAnOperatorTakesARemovedNodeBack(t *testing.T) {
	gone := withoutD(t)
	if same, err := gone.Announce(node("d", "z", 2)); err != nil || same != gone {
		t.Errorf("it has added itself: %+v, %v", same, err)
	}
	back, err := gone.Add(Node{ID: "d"}, Observed{})
	if err != nil {
		t.Fatal(err)
	}
	want := node("d", "z", 2)
	want.State = Joining
	if back.Nodes[3] != want || back.check() != nil {
		t.Errorf("%+v", back)
	}
	if Newer(gone, back) != back || Newer(back, gone) != back {
		t.Error("the table that takes it back is not the newer one")
	}
	leaving := gone.Clone()
	leaving.Nodes[3].State = Draining
	if Newer(gone, leaving) != gone || Newer(leaving, gone) != gone {
		t.Error("the table that removes it is not the newer one")
	}
}

func TestOnlyAnOperatorMovesANode(t *testing.T) {
	table := withoutD(t)
	there := Node{ID: "a", Raft: "new:1", GRPC: "new:2", HTTP: "new:3"}
	if _, err := table.Announce(there); !errors.Is(err, ErrTaken) {
		t.Errorf("by itself: %v", err)
	}
	if _, err := table.Add(there, Observed{Up: map[string]bool{"a": true}}); !errors.Is(err, ErrTaken) {
		t.Errorf("while it answers: %v", err)
	}
	if _, err := table.Add(Node{ID: "a", Raft: table.Nodes[1].Raft}, Observed{}); !errors.Is(err, ErrTaken) {
		t.Errorf("to another node's address: %v", err)
	}
	moved, err := table.Add(there, Observed{})
	if err != nil || !moved.Nodes[0].SameAddresses(there) || moved.Nodes[0].State != Active || Newer(table, moved) != moved {
		t.Errorf("%+v, %v", moved, err)
	}
}

func TestReplicasFollowAnnouncedZones(t *testing.T) {
	table, err := Found([]Node{node("a", "", 1), node("b", "", 1), node("c", "", 1), node("d", "", 1)}, 8, 3)
	for _, id := range []string{"a", "b"} {
		if err == nil {
			table, err = table.Announce(node(id, "same", 1))
		}
	}
	if err != nil {
		t.Fatal(err)
	}
	for i, voters := range table.Shards {
		if slices.Contains(voters, "a") && slices.Contains(voters, "b") {
			t.Errorf("shard %d is on %v", i, voters)
		}
	}
	if same, err := table.Announce(node("a", "", 1)); err != nil || same != table {
		t.Errorf("an empty zone changes something: %+v, %v", same, err)
	}
}
