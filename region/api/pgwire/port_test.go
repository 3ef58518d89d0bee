package pgwire

import (
	"context"
	"fmt"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgproto3"
	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/sqltype"
	"github.com/watershed-db/watershed/processor/sql/query"
	"github.com/watershed-db/watershed/region/base/limit"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// port is a Server on pipes in memory. It is its own listener, gate and source.
type port struct {
	*Server
	t        testing.TB
	conns    chan net.Conn
	closed   chan struct{}
	stop     func()
	password string // "" if none is asked for
	revoked  context.Context
	revoke   func()
	scans    atomic.Int64 // under way
	busy     atomic.Bool  // listing the relations takes an hour, and can't be cancelled
	remade   atomic.Int64 // how often the relation "remade" was made anew

	changes chan int64 // of the relation "totals"

}

func serve(t testing.TB) *port {
	p := &port{t: t, conns: make(chan net.Conn), closed: make(chan struct{}), changes: make(chan int64, 1000)}
	p.revoked, p.revoke = context.WithCancel(context.Background())
	p.Server = New(Options{
		Gate: p, Region: "eu", Version: "test", Registerer: prometheus.NewRegistry(),
		Connections: limit.New("sql_connections", "connections", 3, time.Second),
	})
	ctx, cancel := context.WithCancel(context.Background())
	var serving sync.WaitGroup
	serving.Go(func() { p.Serve(ctx, Negotiating(p, false)) })
	p.stop = func() { cancel(); serving.Wait() }
	t.Cleanup(func() {
		p.stop()
		p.holds(0, 0)
	})
	return p
}

// holds fails unless so many connections and scans are held.
func (p *port) holds(connections, scans int64) {
	p.t.Helper()
	if c, s := p.o.Connections.Used(), p.scans.Load(); c != connections || s != scans {
		p.t.Errorf("%d connections and %d scans are held; want %d and %d", c, s, connections, scans)
	}
}

func (p *port) Accept() (net.Conn, error) {
	select {
	case c := <-p.conns:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *port) Close() error   { close(p.closed); return nil }
func (p *port) Addr() net.Addr { return &net.UnixAddr{} }

func (p *port) WantsPassword(net.Conn) bool { return p.password != "" }

func (*port) User(context.Context) string { return "" }

func (p *port) LogIn(ctx context.Context, _ net.Conn, password string) (context.Context, query.Source, error) {
	if password != p.password {
		return nil, nil, status.Error(codes.Unauthenticated, "the token is not known here")
	}
	ctx, cancel := context.WithCancel(ctx)
	context.AfterFunc(p.revoked, cancel)
	return ctx, p, nil
}

func column(name string, kind sqltype.Kind) query.Column {
	return query.Column{Name: name, Type: sqltype.Type{Kind: kind, Scale: map[sqltype.Kind]int{sqltype.Decimal: 2}[kind]}}
}

// Relations has rides with a column of each type, numbers without an end, stuck with no row ever, and remade.
func (p *port) Relations(context.Context) ([]query.Relation, error) {
	if p.busy.Load() {
		clock.Sleep(context.Background(), time.Hour)
	}
	n, life := []query.Column{column("n", sqltype.Int)}, p.remade.Load()
	return []query.Relation{
		{Name: "numbers", Columns: n, Scan: p.counted(func(_ context.Context, s query.Scan) (err error) {
			for i := int64(1); err == nil; i++ {
				err = s.Row([]crdt.Value{crdt.Int(i)})
			}
			return err
		})},
		{Name: "remade", Columns: []query.Column{n[0], column(fmt.Sprint("life", life), sqltype.Int)}, Scan: func(_ context.Context, s query.Scan) error {
			if p.remade.Load() != life {
				return query.ErrChanged
			}
			s.Notice("eu-west can't be reached")
			return s.Row([]crdt.Value{crdt.Int(life), crdt.Int(0)})
		}},
		{Name: "rides", Scan: p.counted(scanRides), Columns: []query.Column{
			column("window_start", sqltype.Timestamptz), column("city", sqltype.Text), column("n", sqltype.Int), column("fare", sqltype.Decimal),
			column("mean", sqltype.Float), column("busy", sqltype.Bool), column("best", sqltype.List), column("last", sqltype.Any),
		}},
		p.totals(),
		{Name: "stuck", Columns: n, Scan: p.counted(func(ctx context.Context, _ query.Scan) error {
			<-ctx.Done()
			return status.FromContextError(ctx.Err()).Err()
		})},
	}, nil
}

func scanRides(_ context.Context, s query.Scan) error {
	err := s.Row([]crdt.Value{
		crdt.Text("2026-03-05T09:00:00.250Z"), crdt.Text("Zürich"), crdt.Int(2), crdt.DecimalOf(30, 2), crdt.Float(0.15), crdt.Bool(true),
		crdt.ListOf(crdt.Text("a"), crdt.Int(1)), crdt.Int(7),
	})
	if err != nil {
		return err
	}
	return s.Row([]crdt.Value{crdt.Text("2026-03-05T10:00:00.000Z"), crdt.Text("Oslo"), crdt.Int(1), {}, {}, {}, {}, crdt.Text("7")})
}

func (p *port) counted(scan func(context.Context, query.Scan) error) func(context.Context, query.Scan) error {
	return func(ctx context.Context, s query.Scan) error {
		p.scans.Add(1)
		defer p.scans.Add(-1)
		return scan(ctx, s)
	}
}

func (p *port) dial() net.Conn {
	near, far := net.Pipe()
	p.conns <- far
	p.t.Cleanup(func() { near.Close() })
	return near
}

// pgx connects that driver with the settings of a connection string.
func (p *port) pgx(settings string) (*pgx.Conn, error) {
	config, err := pgx.ParseConfig("host=127.0.0.1 user=ana dbname=shop sslmode=disable " + settings)
	if err != nil {
		return nil, err
	}
	config.DialFunc = func(context.Context, string, string) (net.Conn, error) { return p.dial(), nil }
	return pgx.ConnectConfig(p.t.Context(), config)
}

// client sends single messages, and reads the answers as short texts.
type client struct {
	*pgproto3.Frontend
	t    testing.TB
	conn net.Conn
	key  pgproto3.CancelRequest
}

// open returns a client that has sent nothing.
func (p *port) open() *client {
	conn := p.dial()
	return &client{Frontend: pgproto3.NewFrontend(conn, conn), t: p.t, conn: conn}
}

var startup = &pgproto3.StartupMessage{ProtocolVersion: pgproto3.ProtocolVersion30, Parameters: map[string]string{"user": "ana"}}

// logIn returns a client that has logged in.
func (p *port) logIn() *client {
	p.t.Helper()
	c := p.open()
	c.send(startup)
	c.expect("ok ready:I")
	return c
}

type messages = []pgproto3.FrontendMessage

func encode(t testing.TB, all ...pgproto3.FrontendMessage) (b []byte) {
	for _, m := range all {
		var err error
		if b, err = m.Encode(b); err != nil {
			t.Fatal(err)
		}
	}
	return b
}

// send does not wait, since a pipe holds no bytes.
func (c *client) send(all ...pgproto3.FrontendMessage) { go c.conn.Write(encode(c.t, all...)) }

// ask sends a simple query.
func (c *client) ask(text, want string) {
	c.t.Helper()
	c.send(&pgproto3.Query{String: text})
	c.expect(want)
}

// expect compares the answers up to the next turn of the client, or to the end of the connection.
func (c *client) expect(want string) {
	c.t.Helper()
	if got := c.answers(); got != want {
		c.t.Errorf("the answers are\n%.1000s\nwant\n%.1000s", got, want)
	}
}

func (c *client) answers() string {
	var got []string
	for last := ""; last != "closed" && last != "password?" && !strings.HasPrefix(last, "ready"); {
		if last = c.next(); last != "" {
			got = append(got, last)
		}
	}
	return strings.Join(got, " ")
}

func (c *client) next() string {
	m, err := c.Receive()
	if err != nil {
		return "closed"
	}
	switch m := m.(type) {
	case *pgproto3.ParameterStatus:
		return ""
	case *pgproto3.BackendKeyData:
		c.key = pgproto3.CancelRequest{ProcessID: m.ProcessID, SecretKey: m.SecretKey}
		return ""
	case *pgproto3.AuthenticationOk:
		return "ok"
	case *pgproto3.AuthenticationCleartextPassword:
		return "password?"
	case *pgproto3.ReadyForQuery:
		return "ready:" + string(m.TxStatus)
	case *pgproto3.ErrorResponse:
		return m.Severity + ":" + m.Code
	case *pgproto3.CommandComplete:
		return "<" + string(m.CommandTag) + ">"
	case *pgproto3.ParameterDescription:
		return fmt.Sprint("$", m.ParameterOIDs)
	case *pgproto3.RowDescription:
		return fmt.Sprint(lists.Map(m.Fields, func(f pgproto3.FieldDescription) string { return string(f.Name) }))
	case *pgproto3.CopyOutResponse:
		return fmt.Sprint("copy:", m.OverallFormat, m.ColumnFormatCodes)
	case *pgproto3.CopyData:
		return fmt.Sprintf("%q", m.Data)
	case *pgproto3.DataRow:
		return "(" + strings.Join(lists.Map(m.Values, func(b []byte) string { return string(b) }), "|") + ")"
	}
	return strings.TrimPrefix(fmt.Sprintf("%T", m), "*pgproto3.")
}
