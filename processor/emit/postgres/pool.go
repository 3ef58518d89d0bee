package postgres

import (
	"context"
	"errors"
	"fmt"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/watershed-db/watershed/internal/lease"
	"github.com/watershed-db/watershed/internal/sinks"
)

// maxConnections bounds pool_max_conns. No server takes that many.
const maxConnections = 1 << 16

// pool is a node's connections to one database, which all its tables share. Whoever uses one has a lease, so a locked table can't take them all.
type pool struct {
	*pgxpool.Pool
	leases *lease.Pool
	dsn    string
	users  int

	prepared preparations
}

// lease waits until a sink may use a connection.
func (p *pool) lease(ctx context.Context, sink sinks.PostgresSink) (*lease.Lease, error) {
	l, err := p.leases.Acquire(ctx, sink.Target())
	if err != nil {
		return nil, fmt.Errorf("wait for a free PostgreSQL connection: %w", err)
	}
	return l, nil
}

// use calls do, which uses one connection at a time, when the sink may have one.
func (p *pool) use(ctx context.Context, sink sinks.PostgresSink, do func() error) error {
	l, err := p.lease(ctx, sink)
	if err == nil {
		err = do()
		l.Release(err != nil)
	}
	return err
}

func (o *Opener) acquire(sink sinks.PostgresSink) (*pool, error) {
	dsn, c, err := o.configure(sink)
	if err != nil {
		return nil, err
	}
	o.mu.Lock()
	defer o.mu.Unlock()
	if o.pools[dsn] == nil {
		each := c.MaxConns
		c.MaxConns = busyTables * min(each, maxConnections)
		p := &pool{leases: lease.NewPool(int(c.MaxConns), int(each)), dsn: dsn}
		p.watch(c)
		p.Pool, err = pgxpool.NewWithConfig(context.Background(), c) // connects when it is asked for a connection
		if err != nil {
			return nil, err
		}
		o.pools[dsn] = p
	}
	o.pools[dsn].users++
	return o.pools[dsn], nil
}

func (o *Opener) release(p *pool) {
	o.mu.Lock()
	p.users--
	last := p.users == 0
	if last {
		delete(o.pools, p.dsn)
	}
	o.mu.Unlock()
	if last {
		p.Close()
	}
}

// readOnly is the SQLSTATE of a write to a server that takes none.
const readOnly = "25006"

// dropReadOnly closes the pool's connections if an error says that they are read-only. They stay so when another host has become the
// primary, and idle outlets keep the pool open.
func (p *pool) dropReadOnly(err error) {
	if refusal := new(pgconn.PgError); errors.As(err, &refusal) && refusal.Code == readOnly {
		p.Reset()
	}
}
