package service

import (
	"context"
	"errors"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/encoding/prototext"
	"google.golang.org/protobuf/types/known/emptypb"

	"github.com/watershed-db/watershed/internal/secure"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

// overTLS is a client's connection without a certificate.
type overTLS struct{ net.Conn }

func (overTLS) Peer() secure.Peer { return secure.Peer{} }

// granted returns the grants of a caller whose team has one grant.
func granted(t *testing.T, grant string) *grants {
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := t.TempDir()
	self := secure.Name{Deployment: "d", Region: "a", Role: secure.Node}
	authority, err := secure.NewAuthority("example.org", secure.ValidFor(time.Hour))
	must(err)
	_, err = authority.Issue(dir, self, nil, secure.ValidFor(time.Hour))
	must(err)
	token, sum := access.NewToken()
	const file = "{teams: [{name: t, grants: [{%s}]}], tokens: [{name: ana, teams: [t], until: 2999-01-01, sha256: %q}]}"
	must(secure.WriteFile(dir+"/tokens.yaml", fmt.Appendf(nil, file, grant, sum)))
	guard, err := access.Open(access.Options{
		Self: self, Access: &config.Access{Tokens: dir + "/tokens.yaml"},
		TLS: &config.Security{Mode: secure.Require, CA: dir + "/ca.crt", Cert: dir + "/tls.crt", Key: dir + "/tls.key"},
	})
	must(err)
	defer guard.Close()
	header := metadata.Pairs("authorization", "Bearer "+token)
	ctx, err := guard.Admit(secure.ConnContext(t.Context(), overTLS{}), watershedv1.JobService_List_FullMethodName, header, false, nil)
	must(err)
	return &grants{access.RightsOf(ctx), &catalog.Catalog{}, nil}
}

func answering(out any) func(context.Context, any) (any, error) {
	return func(context.Context, any) (any, error) { return out, nil }
}

func TestOnABadDayGrantsDecideWhoSeesAJobAndWhatMayQuoteIt(t *testing.T) {
	report := &reportv1.RegionReport{}
	if err := prototext.Unmarshal([]byte(`nodes {
		status { jobs { job {name: "pay" holder {why: "secret"}} stalls {cause: "secret"} waits {error: "secret"} } }
		events {method: "LifecycleService/Switch" about {job: "pay"} error: "secret"}
		events {method: "ClusterService/SealSource" about {source: "a/pay/0"}}
		last_call {method: "JobService/Apply" who: "pay-ci"}
		trial { obstacles {job: "pay"} obstacles {subject: "b/pay"} }
	}`), report); err != nil {
		t.Fatal(err)
	}
	for grant, want := range map[string][2]int{
		"role: editor, jobs: [ads], tables: [ads], topics: [ads]": {0, 0},
		"role: operator, deployment: true":                        {8, 0},
		"role: reader, jobs: [pay], tables: [pay], topics: [pay]": {6, 1}, // the lost value; this node knows no topic of the job
	} {
		g := granted(t, grant)
		lost := &watershedv1.Conflict{Table: "pay", Value: []byte("secret"), Payload: []byte("secret")}
		conflicts, err := g.narrow(t.Context(), nil, answering(&watershedv1.ConflictsResponse{Conflicts: []*watershedv1.Conflict{lost}}))
		job := &watershedv1.Job{Name: "pay", Warnings: []string{"secret"}, Sources: []*watershedv1.JobSource{{Waits: "secret"}}}
		sources := &watershedv1.SourcesResponse{Regions: []*watershedv1.RegionSources{{Jobs: []*watershedv1.Job{job}}}}
		if err = errors.Join(err, g.narrowSources(t.Context(), sources, nil)); err != nil {
			t.Fatal(err)
		}
		said := fmt.Sprint(g.reports([]*reportv1.RegionReport{report}), conflicts, sources)
		if got := [2]int{strings.Count(said, "pay"), strings.Count(said, "secret")}; got != want {
			t.Errorf("with %s: %v names and secrets, want %v: %s", grant, got, want, said)
		}
	}
}

func TestATeamLearnsThatKafkaFailsButNotWhy(t *testing.T) {
	const why = "user nodes may not read topic pay"
	all := []*reportv1.RegionReport{{Nodes: []*reportv1.NodeReport{{Status: &reportv1.Status{Kafka: []string{why}}}}}}
	for grant, want := range map[string]string{"role: editor, jobs: [ads]": withheld, "role: reader, deployment: true": why} {
		if got := granted(t, grant).reports(all)[0].Nodes[0].Status.Kafka; strings.Join(got, "") != want {
			t.Errorf("with %s: %q", grant, got)
		}
	}
}

func TestMessagesWithoutARuleAreRefusedToTeams(t *testing.T) {
	g := granted(t, "role: operator, jobs: ['*'], tables: ['*']")
	later := &emptypb.Empty{}
	_, ofAnswer := g.narrow(t.Context(), later, answering(later))
	for _, err := range []error{ofAnswer, g.checkJob(later), g.checkTable(later)} {
		if !errors.Is(err, errNoRule) {
			t.Errorf("got %v", err)
		}
	}
}
