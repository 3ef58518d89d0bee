package config

import "testing"

func TestNodesShareAFile(t *testing.T) {
	src := []byte(small + "tls: {mode: off}\njoin: auto\nzone: z0\nadvertise: {raft: '{node}.ws:1', grpc: '{node}.ws:2', http: '{node}.ws:3'}\n")
	founder, err := ParseWith("n.yaml", src, Flags{})
	if err != nil || founder.Joins() || founder.Zone != "z0" || len(founder.Known()) != 1 || founder.Listen.GRPC != "127.0.0.1:2" {
		t.Errorf("%+v, %v", founder, err)
	}
	later, err := ParseWith("n.yaml", src, Flags{Node: "n7", Zone: "z7"})
	if err != nil || !later.Joins() || later.Zone != "z7" || later.Listen.GRPC != "n7.ws:2" {
		t.Fatalf("%+v, %v", later, err)
	}
	if known := later.Known(); len(known) != 2 || known[1] != (Node{ID: "n7", Raft: "n7.ws:1", GRPC: "n7.ws:2", HTTP: "n7.ws:3"}) {
		t.Errorf("%+v", known)
	}
	if _, err := ParseWith("n.yaml", src, Flags{Node: "$(POD_NAME)"}); err == nil {
		t.Error("a variable that nobody has replaced is accepted as an id")
	}
}

func TestTheRackFollowsTheZone(t *testing.T) {
	kafka := Kafka{Rack: "{zone}", Racks: map[string]string{"us-east-1a": "use1-az4"}}
	for zone, want := range map[string]string{"us-east-1a": "use1-az4", "europe-west1-b": "europe-west1-b", "": ""} {
		flagged, listed := Config{Zone: zone, Kafka: kafka}, Config{Node: "n", Nodes: []Node{{ID: "n", Zone: zone}}, Kafka: kafka}
		if flagged.Rack() != want || listed.Rack() != want {
			t.Errorf("in the zone %q the racks are %q and %q; want %q", zone, flagged.Rack(), listed.Rack(), want)
		}
	}
}
