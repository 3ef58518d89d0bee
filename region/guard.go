package region

import (
	"context"
	"os"
	"path/filepath"

	"google.golang.org/grpc"

	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/api/service"
	"github.com/watershed-db/watershed/region/base/datadir"
	"github.com/watershed-db/watershed/region/base/limit"
)

// openGuard reads the node's certificate and tokens. Connections to other nodes are made by them from here on.
func (n *Node) openGuard() (err error) {
	n.env.Guard, err = access.OfNode(n.o.Config, n.o.Logger.Named("access"))
	if err != nil {
		return err
	}
	n.env.Conns.Secure(n.o.Config.Deployment, n.o.Config.Region, n.env.Guard.DialOptions)
	n.metrics.Node.MustRegister(n.env.Guard)
	return nil
}

// listen opens the gRPC, HTTP and SQL ports.
func (n *Node) listen() (err error) {
	c, l := n.o.Config, n.o.Listeners
	n.grpc = l.GRPC
	if n.grpc == nil {
		n.grpc, err = service.Listen("grpc", c.Listen.GRPC)
		if err != nil {
			return err
		}
	}
	n.http = l.HTTP
	if n.http == nil {
		n.http, err = service.Listen("http", c.Listen.HTTP)
		if err != nil {
			return err
		}
	}
	n.guardPorts()
	return n.listenForSQL()
}

// guardPorts wraps bounds and TLS around the gRPC and HTTP listeners.
func (n *Node) guardPorts() {
	c, guard := n.o.Config, n.env.Guard
	n.httpConnections = n.connections("http_connections", c.Limits.HTTP)
	n.http = guard.HTTP(limit.Listener(n.http, n.httpConnections))
	most := n.connections("grpc_connections", c.Limits.GRPC)
	if !guard.Mode().TakesTLS() {
		n.grpc = limit.Listener(n.grpc, most)
		return
	}
	n.grpc = guard.GRPC(n.grpc, func() (func(), bool) { return func() { most.Give(1) }, most.Take(1) == nil })
}

// warnOfExposure logs a warning if other users of the machine can read the data.
func (n *Node) warnOfExposure() {
	data := n.o.Config.Data
	for _, path := range [...]string{data, filepath.Join(data, datadir.LockFile)} {
		if info, err := os.Stat(path); err != nil || info.Mode().Perm()&0o055 == 0 {
			return
		}
	}
	n.o.Logger.Warn("other users of this machine can read the node's data: run chmod -R go= on the folder", "data", data)
}

// probeKey asks a node of the region for the key that it signs its probes with.
func (n *Node) probeKey(ctx context.Context, node string) ([]byte, error) {
	conn, err := n.env.Conns.To(node, n.env.Router.Address(node))
	if err != nil {
		return nil, err
	}
	answer, err := regionv1.NewProbeServiceClient(conn).Key(ctx, &regionv1.KeyRequest{}, grpc.WaitForReady(true))
	return answer.GetKey(), err
}
