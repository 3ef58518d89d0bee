package postgres

import (
	"cmp"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"
	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgxpool"
)

// dsnForm keeps other secrets from being mistaken for a DSN, and sent to a default host.
var dsnForm = regexp.MustCompile(`^postgres(ql)?://|(^|\s)(host|hostaddr|dbname|service)\s*=`)

// parseDSN reads a DSN as libpq does. Its errors lack a subject, and quote no value.
func parseDSN(dsn string) (*pgxpool.Config, error) {
	var c *pgxpool.Config
	if dsnForm.MatchString(dsn) {
		c, _ = pgxpool.ParseConfig(dsn)
	}
	if c != nil && c.ConnConfig.RuntimeParams["hostaddr"] != "" && strings.HasPrefix(c.ConnConfig.Host, "/") { // the default host
		c, _ = pgxpool.ParseConfig(withHost(dsn, c.ConnConfig.RuntimeParams["hostaddr"]))
	}
	if c == nil {
		return nil, errors.New("does not contain a DSN that can be used: want the form postgres://USER:PASSWORD@HOST/DATABASE, and any files that it names, such as certificates, must be readable")
	}
	if !strings.Contains(dsn, "pool_max_conns") {
		c.MaxConns = connections
	}
	if !strings.Contains(dsn, "default_query_exec_mode") { // behind a pooler, a prepared statement stays with a connection that others get
		c.ConnConfig.DefaultQueryExecMode = pgx.QueryExecModeExec
	}
	c.PingTimeout = cmp.Or(c.PingTimeout, 5*time.Second) // so that dead connections in the pool don't use up a step
	conn := &c.ConnConfig.Config
	conn.ConnectTimeout = cmp.Or(conn.ConnectTimeout, 10*time.Second)
	p := parameters(conn.RuntimeParams)
	p["application_name"], p["client_encoding"] = cmp.Or(p["application_name"], p.take("fallback_application_name"), "watershed"), "UTF8"
	hosts := hostsOf(conn)
	if err := cmp.Or(p.unsupported(conn), p.route(hosts), p.secure(hosts), p.dial(conn)); err != nil {
		return nil, err
	}
	all := slices.Concat(hosts...)
	conn.Host, conn.Port, conn.TLSConfig, conn.Fallbacks = all[0].Host, all[0].Port, all[0].TLSConfig, all[1:]
	return c, nil
}

// withHost adds a host to a DSN that has parameters.
func withHost(dsn, host string) string {
	if strings.HasPrefix(dsn, "postgres://") || strings.HasPrefix(dsn, "postgresql://") {
		return strings.TrimSuffix(dsn, "&") + "&host=" + host
	}
	return dsn + " host=" + host
}

// parameters are those of a DSN that pgx does not know. It sends them to the server as settings, so those of libpq must be taken out.
type parameters map[string]string

func (p parameters) take(name string) string {
	defer delete(p, name)
	return p[name]
}

// unsupported drops what changes nothing here, and refuses what asks for something that nodes can't do.
func (p parameters) unsupported(c *pgconn.Config) error {
	for _, name := range []string{"gsslib", "gssdelegation", "sslcompression", "sslkeylogfile"} {
		delete(p, name)
	}
	if !strings.HasPrefix(c.Host, "/") {
		delete(p, "requirepeer") // it is about Unix sockets
	}
	harmless := map[string][]string{"gssencmode": {"disable", "prefer"}, "replication": {"0", "false", "off", "no"}}
	for _, name := range []string{"gssencmode", "replication", "requirepeer", "scram_client_key", "scram_server_key",
		"oauth_issuer", "oauth_client_id", "oauth_client_secret", "oauth_scope"} {
		if value := p.take(name); value != "" && !slices.Contains(harmless[name], value) {
			return fmt.Errorf("has the PostgreSQL connection parameter %s, which is not supported: remove it, and use TLS with a password or a certificate", name)
		}
	}
	return nil
}

// host lists the ways in which one of a DSN's hosts is tried: with TLS, without, or one after the other.
type host = []*pgconn.FallbackConfig

func hostsOf(c *pgconn.Config) (hosts []host) {
	for _, way := range append(host{{Host: c.Host, Port: c.Port, TLSConfig: c.TLSConfig}}, c.Fallbacks...) {
		if n := len(hosts) - 1; n >= 0 && len(hosts[n]) == 1 {
			if first := hosts[n][0]; first.Host == way.Host && (first.TLSConfig == nil) != (way.TLSConfig == nil) {
				hosts[n] = append(hosts[n], way)
				continue
			}
		}
		hosts = append(hosts, host{way})
	}
	return hosts
}

// route sets the addresses of the hosts, and their order. A certificate is still checked against the host's name.
func (p parameters) route(hosts []host) error {
	addresses := strings.Split(p.take("hostaddr"), ",")
	for i, address := range addresses {
		if address == "" {
			continue
		}
		if _, err := netip.ParseAddr(address); err != nil || len(addresses) != len(hosts) {
			return errors.New("has an invalid PostgreSQL hostaddr parameter: want one IP address for each host")
		}
		for _, way := range hosts[i] {
			way.Host = address
		}
	}
	if p.take("load_balance_hosts") == "random" {
		rand.Shuffle(len(hosts), func(i, j int) { hosts[i], hosts[j] = hosts[j], hosts[i] })
	}
	return nil
}

// tcpUserTimeout is Linux's socket option TCP_USER_TIMEOUT.
const tcpUserTimeout = 0x12

// dial sets the options of sockets.
func (p parameters) dial(c *pgconn.Config) error {
	given := map[string]int{"keepalives": 1}
	for _, name := range []string{"keepalives", "keepalives_idle", "keepalives_interval", "keepalives_count", "tcp_user_timeout"} {
		if text := strings.TrimSpace(p.take(name)); text != "" {
			n, err := strconv.ParseInt(text, 10, 32)
			if err != nil {
				return fmt.Errorf("has a PostgreSQL connection parameter %s that is not an integer", name)
			}
			given[name] = int(n)
		}
	}
	d := &net.Dialer{Timeout: c.ConnectTimeout, KeepAlive: -1, KeepAliveConfig: net.KeepAliveConfig{
		Enable: given["keepalives"] != 0, Count: given["keepalives_count"],
		Idle: time.Duration(given["keepalives_idle"]) * time.Second, Interval: time.Duration(given["keepalives_interval"]) * time.Second,
	}}
	d.Control = func(network, _ string, socket syscall.RawConn) error {
		ms := given["tcp_user_timeout"]
		if ms <= 0 || network == "unix" || runtime.GOOS != "linux" {
			return nil
		}
		var refused error
		err := socket.Control(func(fd uintptr) { refused = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout, ms) })
		return cmp.Or(err, refused)
	}
	c.DialFunc = d.DialContext
	return nil
}
