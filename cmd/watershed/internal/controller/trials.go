package controller

import (
	"context"
	"errors"
	"fmt"
	"net"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"

	"github.com/watershed-db/watershed/internal/lists"
	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
)

// trial is what came of a node's checks.
type trial struct {
	checks  []*reportv1.Check
	secrets string // their version
	err     error  // why the node has not told
}

// trials has the nodes of some pods run their checks, and returns the outcomes by the pods' UIDs.
func (c *Controller) trials(ctx context.Context, pods []pod) (map[string]trial, error) {
	file, err := c.cluster.nodeFile(ctx, c.o.ConfigMap)
	if err != nil {
		return nil, err
	}
	all := map[string]trial{}
	for i, t := range lists.Concurrently(pods, func(p pod) trial { return c.try(ctx, file.Deployment, p) }) {
		all[pods[i].Metadata.UID] = t
	}
	return all, nil
}

// try calls the pod's IP address, since DNS may still have that of its predecessor.
func (c *Controller) try(ctx context.Context, deployment string, p pod) trial {
	ctx, cancel := context.WithTimeout(ctx, callWithin)
	defer cancel()
	options := append([]grpc.DialOption{grpc.WithNoProxy(), grpc.WithTransportCredentials(insecure.NewCredentials())}, c.securing...)
	conn, err := grpc.NewClient(net.JoinHostPort(p.Status.PodIP, grpcPort), options...)
	if err != nil {
		return trial{err: err}
	}
	defer conn.Close()
	report, err := reportv1.NewReportServiceClient(conn).Node(ctx, &reportv1.ReportRequest{Deployment: deployment, Checks: true})
	switch id := report.GetNode().GetId(); {
	case err != nil:
		return trial{err: err}
	case id != p.Metadata.Name:
		return trial{err: fmt.Errorf("node %.64s has responded at its address", id)}
	case report.GetChecks() == nil:
		return trial{err: errors.New("its node has run no checks")}
	}
	return trial{checks: report.GetChecks().GetChecks(), secrets: report.GetChecks().GetSecretsVersion()}
}
