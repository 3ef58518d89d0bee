package region

import (
	"context"
	"net"
	"strings"
	"time"

	"google.golang.org/grpc/metadata"

	"github.com/watershed-db/watershed/internal/pace"
	"github.com/watershed-db/watershed/processor/sql/query"
	"github.com/watershed-db/watershed/processor/sql/remote"
	"github.com/watershed-db/watershed/proto/client"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/api/ddl"
	"github.com/watershed-db/watershed/region/api/pgwire"
	"github.com/watershed-db/watershed/region/api/service"
	"github.com/watershed-db/watershed/region/base/limit"
)

// listenForSQL opens the port for PostgreSQL's clients, if the node has one.
func (n *Node) listenForSQL() error {
	address, guard := n.o.Config.Listen.SQL, n.env.Guard
	if address == "" {
		return nil
	}
	raw, err := service.Listen("sql", address)
	if err == nil {
		n.sql = guard.SQL(pgwire.Negotiating(raw, guard.Mode().TakesTLS()))
	}
	return err
}

// newSQL returns the server of the SQL port. A node without that port has its metrics too.
func (n *Node) newSQL() *pgwire.Server {
	return pgwire.New(pgwire.Options{
		Gate: sqlGate{n.env.Guard, n.server}, Region: n.o.Config.Region, Version: n.o.Version, Registerer: n.metrics.Node, Logger: n.o.Logger.Named("sql"),
		Connections: n.bounds.Add(limit.New("sql_connections", "connections", int64(n.o.Config.Limits.SQL), connectionWait)),
		Subscribed:  n.subscribed,
		Running:     &n.server.Reporter.Running,
		API:         n.apiForSQL, DDL: n.o.Config.SQL.DDL,

		CancelElsewhere: n.server.CancelElsewhere,
	})
}

func (n *Node) cancelStatement(key []byte) bool { return n.sqlServer.Cancel(key) }

// ddlPatience is how long a statement tries each call, as `watershed job apply` does.
const ddlPatience = time.Minute

// apiForSQL implements pgwire.Options.API. It connects when it is first used.
func (n *Node) apiForSQL(ctx context.Context, conn net.Conn) (*ddl.API, error) {
	direct, err := n.server.Connect(conn)
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { direct.Close() })
	const nowhere = "127.0.0.1:0" // the options dial this process, and a number needs no resolver
	c, err := client.New([]string{nowhere}, client.WithAccess(""), client.WithPatience(ddlPatience), client.WithDialOptions(n.server.InProcess(conn)...))
	if err != nil {
		return nil, err
	}
	context.AfterFunc(ctx, func() { c.Close() })
	return &ddl.API{Client: c, Conn: direct}, nil
}

// serveSQL serves the SQL port until ctx ends.
func (n *Node) serveSQL(ctx context.Context) error {
	if n.sql != nil {
		n.sqlServer.Serve(pace.With(ctx, n.readers.Cores), n.sql)
	}
	return nil
}

// sqlGate lets a client of the SQL port read through the node's public API, with the client's own token or certificate.
type sqlGate struct {
	guard  *access.Guard
	server *service.Server
}

// WantsPassword implements pgwire.Gate.
func (g sqlGate) WantsPassword(conn net.Conn) bool { return g.guard.WantsToken(conn) }

// User implements pgwire.Gate.
func (g sqlGate) User(ctx context.Context) string { return g.guard.Caller(ctx).Name }

// LogIn implements pgwire.Gate.
func (g sqlGate) LogIn(ctx context.Context, conn net.Conn, password string) (context.Context, query.Source, error) {
	token := strings.TrimSpace(password)
	ctx, err := g.guard.LogIn(ctx, conn, token)
	if err != nil {
		return nil, nil, err
	}
	api, err := g.server.Connect(conn)
	if err != nil {
		return nil, nil, err
	}
	context.AfterFunc(ctx, func() { api.Close() })
	if token != "" {
		ctx = metadata.AppendToOutgoingContext(ctx, "authorization", "Bearer "+token)
	}
	return ctx, remote.New(api), nil
}
