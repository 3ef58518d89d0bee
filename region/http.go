package region

import (
	"context"
	"errors"
	"net/http"

	"google.golang.org/grpc"
	"google.golang.org/grpc/metadata"

	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/region/api/console"
	"github.com/watershed-db/watershed/region/api/httpapi"
	"github.com/watershed-db/watershed/region/api/service"
)

// openPages prepares what the HTTP port serves.
func (n *Node) openPages() (err error) {
	c := n.o.Config
	var api http.Handler
	if c.HTTP.API {
		self, _ := c.Self()
		node := console.Node{Deployment: c.Deployment, Region: c.Region, ID: c.Node, GRPC: self.GRPC, Running: &n.server.Reporter.Running}
		if n.env.Guard.SignsIn() {
			node.Provider = n.env.Guard
		}
		n.httpAPI, err = httpapi.New(httpapi.Options{
			Caller: n.httpCaller, Hosts: c.HTTPHosts(), Connections: n.httpConnections, Bounds: n.bounds, Registerer: n.metrics.Node, Version: n.o.Version,
			Console: console.New(node, n.httpCaller), Subscribed: n.subscribed,
		})
		api = http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { // the console runs SQL itself
			n.httpAPI.ServeHTTP(w, r.WithContext(pace.With(r.Context(), n.readers.Cores)))
		})
	}
	n.pages = service.NewPages(n.metrics, n.server.NotReady, n.server.NotFresh, n.blocked, api, n.env.Guard, n.o.Logger)
	return err
}

// closePages ends the requests on the HTTP port.
func (n *Node) closePages() error {
	err := n.pages.Stop(requestsWithin)
	if n.httpAPI != nil {
		err = errors.Join(err, n.httpAPI.Close())
	}
	return err
}

// httpCaller is the node's httpapi.Caller.
func (n *Node) httpCaller(r *http.Request) (context.Context, grpc.ClientConnInterface, error) {
	ctx, authorization := r.Context(), httpapi.Authorization(r)
	if err := n.env.Guard.Knows(ctx, authorization); err != nil {
		return nil, nil, err
	}
	api, err := n.server.Connect(service.ClientOf(r))
	if err != nil {
		return nil, nil, err
	}
	context.AfterFunc(ctx, func() { api.Close() })
	return metadata.NewOutgoingContext(ctx, metadata.MD{"authorization": authorization}), api, nil
}
