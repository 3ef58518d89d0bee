package peering

import (
	"context"
	"errors"
	"testing"

	"github.com/hashicorp/go-hclog"

	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/wan/peer"
)

func TestANodeThatStartsWithoutKafkaKnowsItsCluster(t *testing.T) {
	dir := t.TempDir()
	start := func(id string, err error) string {
		p := &Peers{o: Options{Config: config.Config{Data: dir}}, logger: hclog.NewNullLogger()}
		p.id.Cluster = peer.NewCluster(p.loadCluster())
		if got := p.learnCluster(t.Context(), func(context.Context) (string, error) { return id, err }); !errors.Is(got, err) {
			t.Fatal(got)
		}
		return p.Cluster()
	}
	down := errors.New("no broker responds")
	got := [...]string{start("", down), start("one", nil), start("", down), start("two", nil), start("", down)}
	if want := [...]string{"", "one", "one", "two", "two"}; got != want {
		t.Errorf("the node has known %q, want %q", got, want)
	}
}
