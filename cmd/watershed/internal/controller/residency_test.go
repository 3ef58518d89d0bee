package controller

import (
	"context"
	"encoding/json"
	"net"
	"net/http"
	"net/http/httptest"
	"path"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/resolver"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"

	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func init() { resolver.SetDefaultScheme("passthrough") } // the test's dialer knows the pods' names, and DNS does not

// startPod returns the address of a node that keeps a topic in its region, and has a global job over the topic orders. With "silent" it
// answers no call, and with the ending "-unlisted" none about jobs.
func startPod(t *testing.T, name, rules string) (address string) {
	topic, unlisted := strings.CutSuffix(rules, "-unlisted")
	own := &watershedv1.Region{Name: "eu", ResidentTopics: []string{topic}, Placement: &watershedv1.Placement{Plan: 1, Done: 1}}
	own.TargetRegions = []*watershedv1.TargetRegion{{Target: "files:lake", Region: "eu"}}
	responses := map[string]proto.Message{
		watershedv1.ClusterService_Topology_FullMethodName: &watershedv1.TopologyResponse{Deployment: "shop", Region: "eu", Node: name, Regions: []*watershedv1.Region{own}},
	}
	if !unlisted {
		file := "{name: sales, sources: [{topic: orders, format: json, time: ts, key: [k], aggregates: {n: count()}}], window: {tumbling: 1s}}"
		responses[watershedv1.JobService_List_FullMethodName] = &watershedv1.ListJobsResponse{Jobs: []*watershedv1.Job{{Name: "sales", File: []byte(file)}}}
		responses[watershedv1.PipeService_List_FullMethodName] = &watershedv1.ListJobsResponse{}
	}
	server := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		method, _ := grpc.MethodFromServerStream(stream)
		if responses[method] == nil || rules == "silent" {
			return status.Error(codes.Internal, "no answer")
		}
		return stream.SendMsg(responses[method])
	}))
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = server.Serve(l) }() // it fails when it is stopped
	t.Cleanup(server.Stop)
	return l.Addr().String()
}

// controllerOf returns the controller of some pods, as viewOf and startPod take them. The new file keeps some topics. The name of a pod
// with the rules "stale" leads to the first one.
func controllerOf(t *testing.T, pods, rules, topics string) *Controller {
	v, addresses := viewOf(pods), map[string]string{}
	for i, own := range strings.Fields(rules) {
		addresses[v.pods[i].address()] = startPod(t, v.pods[i].Metadata.Name, own)
		if own == "stale" {
			addresses[v.pods[i].address()] = addresses[v.pods[0].address()]
		}
	}
	file := `{deployment: shop, region: eu, ofANewerBuild: 1, residency: {topics: [` + topics + `]},
  targets: {files: [{name: lake, url: "s3://shop/rows", region: eu}]}}`
	objects := map[string]any{"pods": object{"items": v.pods}, setName: v.set, "rules": object{"data": object{nodeFileName: file}}}
	api := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_ = json.NewEncoder(w).Encode(objects[path.Base(r.URL.Path)]) // the caller notices
	}))
	t.Cleanup(api.Close)
	c := &Controller{o: Options{ConfigMap: "rules"}, cluster: &kubernetes{url: api.URL, token: "env:TOKEN", web: api.Client()}}
	c.securing = []grpc.DialOption{grpc.WithContextDialer(func(ctx context.Context, name string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "tcp", addresses[name])
	})}
	first, err := client.New([]string{addresses[v.pods[0].address()]}, client.WithAccess(""))
	if err != nil {
		t.Fatal(err)
	}
	c.nodes = first
	t.Cleanup(func() { c.nodes.Close() })
	return c
}

func TestTheRulesInForceAreThoseOfAnyOutdatedPod(t *testing.T) {
	t.Setenv("TOKEN", "text")
	for name, x := range map[string]struct{ pods, rules, topics, want string }{
		"a job would stop":          {"old old old", "views views views", "orders", "sales would stop"},
		"the first pod is down":     {"old-down old old", "silent views views", "orders", "sales would stop"},
		"it was recreated":          {"new old old", "orders views views", "orders", "sales would stop"},
		"before one more change":    {"old old old", "orders views views", "orders", "sales would stop"},
		"outdated pods are silent":  {"new old old", "orders silent silent", "orders", "no outdated pod responds"},
		"their names are stale":     {"new old old", "orders stale stale", "orders", "node watershed-0 has responded"},
		"the jobs are unknown":      {"old", "views-unlisted", "clicks", "can't determine which jobs"},
		"no job would stop":         {"old old old", "views views silent", "clicks", "replacing watershed-2"},
		"the same rules":            {"old", "orders-unlisted", "orders", "replacing watershed-0"},
		"no rules":                  {"new old", "views silent", "", "replacing watershed-1"},
		"the last old pod is down":  {"old-down new new", "silent orders orders", "orders", "replacing watershed-0"},
		"another pod describes all": {"new new", "silent orders", "orders", "ready: all 2 pods"},
	} {
		t.Run(name, func(t *testing.T) {
			if s, err := controllerOf(t, x.pods, x.rules, x.topics).round(t.Context()); err != nil || !strings.Contains(s.text, x.want) {
				t.Errorf("%q, %v; want %q", s.text, err, x.want)
			}
		})
	}
}
