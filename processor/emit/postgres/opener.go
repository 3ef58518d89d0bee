// Package postgres writes rows to a table of a PostgreSQL database, each batch in one transaction with its cursor.
//
// Watershed keeps tables of its own next to it: for cursors (cursor.go), for rows that the table rejects (outlet.go), for keys that it
// may confuse (claims.go), and for rows that wait for a foreign key (deferred.go, settle.go) or for such a key's delete (displaced.go).
// Values travel as arrays of text that the server casts, so a table may use any type that can parse them.
package postgres

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"

	"github.com/watershed-db/watershed/internal/sinks"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor/emit"
)

const (
	// stepTimeout bounds one step at the database, including the wait for a connection.
	stepTimeout = 30 * time.Second
	// connections is how many a node uses for one table, unless the DSN has pool_max_conns.
	connections = 4
	// busyTables is how many tables of a database can have that many at once. All others share the same connections.
	busyTables = 4
)

// Opener opens the outlets of a node. It is safe for concurrent use.
type Opener struct {
	targets sinks.Directory
	rejects *emit.Rejects

	mu    sync.Mutex
	pools map[string]*pool // by the DSN itself, so that outlets that open after a secret has changed use the new one
}

// New returns an opener. The dsn of a target names the secret that holds it.
func New(targets sinks.Directory, rejects *emit.Rejects) *Opener {
	return &Opener{targets: targets, rejects: rejects, pools: map[string]*pool{}}
}

// Check returns why this node can't write to a sink, as far as it knows without asking the database.
func (o *Opener) Check(sink sinks.Sink) error {
	_, _, err := o.configure(sink.(sinks.PostgresSink))
	return err
}

// Place implements emit.Locator.
func (o *Opener) Place(sink sinks.Sink) string {
	_, c, err := o.configure(sink.(sinks.PostgresSink))
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%s:%d/%s", c.ConnConfig.Host, c.ConnConfig.Port, c.ConnConfig.Database)
}

// Open implements emit.Opener.
func (o *Opener) Open(ctx context.Context, spec emit.Spec) (emit.Outlet, error) {
	sink := spec.Sinks[0].(sinks.PostgresSink)
	p, err := o.acquire(sink)
	if err != nil {
		return nil, err
	}
	out := &outlet{opener: o, pool: p, spec: spec, sink: sink}
	ctx, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	if err := p.use(ctx, sink, func() error { return out.open(ctx) }); err != nil {
		p.dropReadOnly(err)
		p.prepared.forget(spec.Generation)
		out.Close()
		return nil, explain(err)
	}
	return out, nil
}

// secret returns the name of the secret with a sink's DSN. A job may name an environment variable, since only the operator
// sets those. It may not name a file: someone other than the operator might be able to write one, and so choose the host.
func (o *Opener) secret(sink sinks.PostgresSink) (log.Secret, error) {
	listed := func(t sinks.Target) bool { return t["dsn"] == sink.DSN }
	switch {
	case sink.DSN == "":
		target, err := o.targets.Now().Lookup(sink.Kind(), sink.Database)
		return log.Secret(target["dsn"]), err
	case strings.HasPrefix(sink.DSN, "env:"), slices.ContainsFunc(slices.Collect(maps.Values(o.targets.Now())), listed):
		return log.Secret(sink.DSN), nil
	}
	return "", fmt.Errorf("the sink's dsn %s is not allowed: list it under targets.postgres in the node's configuration", log.Secret(sink.DSN))
}

// configure reads a sink's DSN again. Its errors never quote the DSN.
func (o *Opener) configure(sink sinks.PostgresSink) (dsn string, c *pgxpool.Config, err error) {
	secret, err := o.secret(sink)
	if err != nil {
		return "", nil, err
	}
	if dsn, err = secret.Resolve(); err != nil {
		return "", nil, err
	}
	if c, err = parseDSN(dsn); err != nil {
		return "", nil, fmt.Errorf("%s %w", secret, err)
	}
	return dsn, c, nil
}

// ConfigOf reads the DSN of a target, for a connection that is no sink's. Its errors never quote the DSN.
func ConfigOf(targets sinks.Targets, name string) (*pgx.ConnConfig, error) {
	if targets[name] == nil {
		return nil, fmt.Errorf("the target %q is not defined under targets.postgres in the node's configuration: add it there", name)
	}
	_, c, err := New(targets, nil).configure(sinks.PostgresSink{Database: name})
	if err != nil {
		return nil, err
	}
	return c.ConnConfig, nil
}

// denied is the SQLSTATE of a missing right.
const denied = "42501"

// advice says what to do about the server's errors, by SQLSTATE.
var advice = map[string]string{
	readOnly: "name the primary in the DSN, or all hosts with target_session_attrs=read-write",
	"28P01":  "correct the secret; the node reads it again at each try",
	"3F000":  "create the schema",
	denied:   "the role needs SELECT, INSERT, UPDATE and DELETE on the tables, and CREATE on the schema while they are missing",
	"53100":  "make room on the database's disk",
	"53300":  "raise max_connections, or lower pool_max_conns in the DSN",
}

// explain adds advice to an error, and puts it on one line.
func explain(err error) error {
	var refusal *pgconn.PgError
	var connect *pgconn.ConnectError
	switch {
	case errors.As(err, &refusal) && advice[refusal.Code] != "":
		return fmt.Errorf("%w: %s", refusal, advice[refusal.Code])
	case errors.As(err, &connect):
		return errors.New(strings.Join(strings.Fields(err.Error()), " "))
	case errors.Is(err, pgconn.ErrConnClosed):
		return fmt.Errorf("the connection to PostgreSQL was lost or has stopped responding; has the server restarted? (%w)", err)
	case errors.Is(err, context.DeadlineExceeded):
		return fmt.Errorf("the database has not responded within %v; is the table locked? (%w)", stepTimeout, err)
	}
	return err
}
