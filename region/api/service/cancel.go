package service

import (
	"context"
	"sync"

	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
)

// CancelStatement implements the service.
func (s shardService) CancelStatement(_ context.Context, in *regionv1.CancelStatementRequest) (*regionv1.CancelStatementResponse, error) {
	if err := s.checkDeployment(in.GetDeployment()); err != nil {
		return nil, err
	}
	return &regionv1.CancelStatementResponse{Found: s.o.CancelStatement != nil && s.o.CancelStatement(in.GetKey())}, nil
}

// CancelElsewhere gives the key of a request to cancel an SQL statement to the region's other nodes, and waits until one has found its session.
func (s *Server) CancelElsewhere(ctx context.Context, key []byte) {
	ctx, found := context.WithCancel(ctx)
	defer found()
	request := &regionv1.CancelStatementRequest{Deployment: s.o.Deployment, Key: key}
	nodes, _ := s.nodes()
	var asking sync.WaitGroup
	for _, n := range nodes {
		if n.GetId() == s.o.Node {
			continue
		}
		asking.Go(func() {
			conn, err := s.o.Conns.To(n.GetId(), n.GetGrpc())
			if err != nil {
				return
			}
			// The protocol has no response to a request to cancel, so nobody can be told of a failure.
			if answer, _ := regionv1.NewShardServiceClient(conn).CancelStatement(ctx, request); answer.GetFound() {
				found()
			}
		})
	}
	asking.Wait()
}
