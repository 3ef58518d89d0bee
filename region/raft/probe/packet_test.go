package probe

import (
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/region/raft/placement"
)

func sample() Packet {
	return Packet{
		Identity: Identity("rides", "us-east"), Boot: 1 << 60, Sequence: 12345, Stalled: true, Node: "us-east-1",
		Views: []View{{"us-east-2", false}, {"us-east-3", true}},
		Groups: []Candidacy{
			{Shard: 0, Term: 9, LastTerm: 8, LastIndex: 1 << 40, Voters: 3, Votes: true, Leader: "us-east-3", Lost: true},
			{Shard: 17, Term: 1, LastTerm: 1, LastIndex: 1, Voters: 3, Votes: true, Leads: true, Leader: "us-east-1"},
			{Shard: 18, Term: 2, LastTerm: 1, LastIndex: 1, Voters: 3, Votes: true, Lost: true, Asks: true},
			{Shard: 1 << 20, Voters: 5},
		},
	}
}

func TestAnEncodedPacketDecodesToItself(t *testing.T) {
	want := sample()
	got, err := Decode(want.Append(nil), nil)
	if err != nil {
		t.Fatal(err)
	}
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

func TestBrokenPacketsAreRefused(t *testing.T) {
	p := sample()
	raw := p.Append(nil)
	for i := range raw {
		broken := append([]byte(nil), raw...)
		broken[i] ^= 0x10
		if _, err := Decode(broken, nil); err == nil {
			t.Errorf("byte %d flipped is not seen", i)
		}
		if _, err := Decode(raw[:i], nil); err == nil {
			t.Errorf("%d bytes of %d pass", i, len(raw))
		}
	}
}

// TestNewerIsRefused: a packet of a later version is refused, and the message says both.
func TestNewerIsRefused(t *testing.T) {
	p := sample()
	raw := p.Append(nil)
	raw[len(magic)] = Version + 1
	want := fmt.Sprintf("%d, and this build supports %d", Version+1, Version)
	if _, err := Decode(raw, nil); !errors.Is(err, ErrVersion) || !strings.Contains(err.Error(), want) {
		t.Errorf("a newer version gives %v", err)
	}
}

func TestIdentitySplitsNames(t *testing.T) {
	if Identity("a b", "c") == Identity("a", "b c") {
		t.Error("two regions share an identity")
	}
}

func FuzzDecode(f *testing.F) {
	p := sample()
	f.Add(p.Append(nil))
	f.Add((&Packet{Node: "a"}).Append(nil))
	f.Add([]byte("WSPB\x01"))
	f.Fuzz(func(t *testing.T, raw []byte) {
		p, err := Decode(raw, nil)
		if err != nil {
			return
		}
		again, err := Decode(p.Append(nil), nil)
		if err != nil || !reflect.DeepEqual(p, again) {
			t.Errorf("%+v reads back as %+v, %v", p, again, err)
		}
	})
}

func TestTheProbeOfTheLargestRegionIsRead(t *testing.T) {
	p := Packet{Node: "sender"}
	for i := range placement.MaxNodes - 1 {
		p.Views = append(p.Views, View{Node: fmt.Sprintf("%0*d", MaxName, i)})
	}
	leader := p.Views[len(p.Views)-1].Node
	for shard := range uint32(placement.MaxShards) {
		p.Groups = append(p.Groups, Candidacy{Shard: shard, Term: 1 << 30, LastTerm: 1 << 30, LastIndex: 1 << 50, Voters: 5, Leader: leader})
	}
	if got, err := Decode(p.Append(nil), nil); err != nil || !reflect.DeepEqual(got, p) {
		t.Errorf("%d views and %d groups are read: %v", len(got.Views), len(got.Groups), err)
	}
}

// The addressee travels as one more view.
func TestTheAddresseeTravelsAsAView(t *testing.T) {
	p, asView := sample(), sample()
	p.To, asView.Views = "b", append(asView.Views, View{Node: "\x00b"})
	got, err := Decode(p.Append(nil), nil)
	if err != nil || !reflect.DeepEqual(got, p) || !reflect.DeepEqual(p.Append(nil), asView.Append(nil)) {
		t.Errorf("%+v, %v", got, err)
	}
}
