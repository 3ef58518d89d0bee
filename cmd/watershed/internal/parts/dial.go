package parts

import (
	"github.com/hashicorp/go-hclog"
	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/region/raft/router"
)

// DialDeployment returns a connection to a node in any region. Its calls reach no node of another deployment that has taken the address.
func DialDeployment(deployment, address string, options []grpc.DialOption, logger hclog.Logger) (*grpc.ClientConn, error) {
	return router.DialRegion(router.Target{Deployment: deployment, Address: address}, options, logger, nil, nil)
}
