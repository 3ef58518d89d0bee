package mirrorcmd

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"time"

	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/cmd/watershed/internal/parts"
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log/kafka"
	"github.com/watershed-db/watershed/log/mirror"
	"github.com/watershed-db/watershed/log/mirror/groups"
	mirrorv1 "github.com/watershed-db/watershed/proto/watershed/mirror/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
)

// newTranslators returns one for each origin that has a Kafka, and a function that closes their connections to the nodes.
// Those name the deployment: a node of another one could pass a barrier for a topic of the same name.
func newTranslators(c config.Mirror, local *mirror.Cluster, origins []*mirror.Cluster, guard *access.Guard, logger hclog.Logger,
) (all groups.Translators, closeAll func(), err error) {
	var conns []*grpc.ClientConn
	closeAll = func() {
		for _, conn := range conns {
			_ = conn.Close()
		}
	}
	if c.Offsets == nil {
		return nil, closeAll, nil
	}
	options := append([]grpc.DialOption{
		grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithKeepaliveParams(keepalive.ClientParameters{Time: 10 * time.Second, Timeout: 5 * time.Second}),
	}, guard.DialOptions("")...)
	for _, address := range c.Endpoints {
		conn, err := parts.DialDeployment(c.Deployment, address, options, logger)
		if err != nil {
			closeAll()
			return nil, nil, err
		}
		conns = append(conns, conn)
	}
	for i, o := range c.Origins {
		if o.Pulsar != nil {
			continue
		}
		all = append(all, groups.New(groups.Config{
			Deployment: c.Deployment, Region: crdt.RegionID(c.Region), Origin: crdt.RegionID(o.Region),
			Local: kafkaOf(local), Remote: kafkaOf(origins[i]), Nodes: &mirrorNodes{origin: o.Region, conns: conns},
			Groups: c.Offsets.Groups, Except: c.Offsets.Except, Overwrite: c.Offsets.Overwrite,
			Interval: c.Offsets.Interval.D(), Replicas: int16(c.Replication), Logger: logger,
		}))
	}
	return all, closeAll, nil
}

func kafkaOf(c *mirror.Cluster) groups.Connection {
	return func() (groups.Cluster, error) {
		client, err := c.Client()
		if err != nil {
			return nil, err
		}
		return client.(*kafka.Client), nil
	}
}

// mirrorNodes implements groups.Nodes for one origin.
type mirrorNodes struct {
	origin string
	conns  []*grpc.ClientConn
	turn   atomic.Uint32
}

// call asks one node. After a failure, the next call asks another.
func (n *mirrorNodes) call(ask func(mirrorv1.MirrorServiceClient) error) error {
	turn := n.turn.Load()
	err := ask(mirrorv1.NewMirrorServiceClient(n.conns[turn%uint32(len(n.conns))]))
	if err == nil {
		return nil
	}
	n.turn.CompareAndSwap(turn, turn+1)
	return errors.New(status.Convert(err).Message())
}

func (n *mirrorNodes) Outputs(ctx context.Context) (outputs groups.Outputs, err error) {
	err = n.call(func(node mirrorv1.MirrorServiceClient) error {
		out, err := node.Sinks(ctx, new(mirrorv1.SinksRequest))
		outputs = groups.Outputs{Others: out.GetOthers()}
		outputs.Sinks = lists.Map(out.GetSinks(), func(s *mirrorv1.Sink) groups.Sink { return groups.Sink{Topic: s.GetTopic(), Upsert: s.GetUpsert()} })
		return err
	})
	return outputs, err
}

func (n *mirrorNodes) Announce(ctx context.Context, problem string) error {
	return n.call(func(node mirrorv1.MirrorServiceClient) error {
		_, err := node.Announce(ctx, &mirrorv1.AnnounceRequest{Region: n.origin, Problem: strings.ToValidUTF8(problem, "?")})
		return err
	})
}

func (n *mirrorNodes) Barrier(topic string, verify bool) groups.Barrier {
	var last *mirrorv1.AwaitResponse
	return func(ctx context.Context) (groups.Passage, error) {
		err := n.call(func(node mirrorv1.MirrorServiceClient) (err error) {
			last, err = node.Await(ctx, &mirrorv1.AwaitRequest{Topic: topic, Region: n.origin, Verify: verify, Pending: last.GetPending()})
			return err
		})
		return groups.Passage{WaitsFor: last.GetWaitsFor(), Resident: last.GetResident()}, err
	}
}

func (n *mirrorNodes) Restate(ctx context.Context, topic, group string, origin, local []int64) error {
	return n.call(func(node mirrorv1.MirrorServiceClient) error {
		_, err := node.Restate(ctx, &mirrorv1.RestateRequest{Topic: topic, Region: n.origin, Group: group, OriginOffsets: origin, LocalOffsets: local})
		return err
	})
}
