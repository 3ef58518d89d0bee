package mysql

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"fmt"
	"net/http/httptest"
	"net/url"
	"os"
	"path/filepath"

	"github.com/watershed-db/watershed/internal/lists"
	server "github.com/watershed-db/watershed/jepsen/mysql"
	"github.com/watershed-db/watershed/processor/emit"
	"github.com/watershed-db/watershed/processor/emit/emittest"
	"github.com/watershed-db/watershed/processor/rows"
)

// racedCreation has several rounds, since only some races end in a deadlock.
func racedCreation(d *database) {
	for range 15 {
		d := empty(d.T, d.server)
		opener := d.opener()
		d.must(errors.Join(lists.Concurrently([]uint32{0, 1, 2, 3, 4, 5}, func(shard uint32) error {
			spec := d.global(counts)
			spec.Shard = shard
			return emittest.Send(d.T, opener, spec, "cursor", count(fmt.Sprint(shard), 1))
		})...))
		d.want("SELECT COUNT(*) FROM t", "6")
	}
}

// concurrentShards would fail on a deadlock.
func concurrentShards(d *database) {
	opener, spec := d.opener(), d.global(counts)
	d.must(errors.Join(lists.Concurrently([]uint32{0, 1, 2, 3, 4, 5}, func(shard uint32) (err error) {
		spec := spec
		spec.Shard = shard
		for n := int64(1); n <= 10 && err == nil; n++ {
			var rows []rows.Row
			for k := range int64(30) {
				rows = append(rows, count(fmt.Sprint(k, "-", shard), n))
				rows[k].Hidden = (k+n)%3 == 0
			}
			err = emittest.Send(d.T, opener, spec, "cursor", rows...)
		}
		return err
	})...))
	d.want("SELECT COUNT(*), MIN(n) FROM t", "120|10")
}

func silentWriter(d *database) {
	write := func(shard uint32, key string) *outlet {
		spec := d.global(counts)
		spec.Shard = shard
		o := d.open(spec)
		d.must(o.Write(d.Context(), []rows.Row{count(key, 1)}))
		return o
	}
	slow, silent := write(0, "x"), write(1, "y")
	d.must(silent.beats.Stop(d.Context()))
	d.must(write(2, "y").Commit(d.Context(), "1"))
	d.must(slow.Commit(d.Context(), "1"))
	if silent.Commit(d.Context(), "1") == nil {
		d.Error("the silent writer has committed")
	}
	d.wantRows("x|1 y|1")
}

func oldOwner(d *database) {
	old := d.global(counts)
	d.must(d.open(old).Write(d.Context(), []rows.Row{count("a", 9)}))
	spec := old
	spec.Region = "b"
	spec.Epoch++
	o := d.open(spec)
	d.must(o.Write(d.Context(), []rows.Row{count("a", 1)}))
	for _, old.Region = range []string{"b", "a"} {
		if err := d.send(old); !errors.As(err, new(*emit.EpochError)) {
			d.Errorf("an old owner in %s: %v", old.Region, err)
		}
	}
	old.Epoch = 0
	d.open(old)
	d.must(o.Commit(d.Context(), "1"))
	d.wantRows("a|1")
}

// replacedWriter keeps its transaction alive, so only a KILL ends it.
func replacedWriter(d *database) {
	spec := d.global(counts)
	d.must(d.open(spec).Write(d.Context(), []rows.Row{count("a", 9)}))
	d.must(d.send(spec, count("a", 1)))
	d.wantRows("a|1")
}

// demotedPrimary has an administrator, whom the server lets write.
func demotedPrimary(d *database) {
	spec := d.global(counts)
	o, idle := d.open(spec), []*conn{}
	for range 3 {
		c, err := o.pool.take(d.Context(), fmt.Sprint(len(idle)))
		d.must(err)
		idle = append(idle, c)
	}
	for _, c := range idle {
		c.release(false)
	}
	d.query("SET GLOBAL read_only = ON")
	defer d.query("SET GLOBAL read_only = OFF")
	d.refused(o.Write(d.Context(), []rows.Row{count("a", 1)}), "name the primary")
	if n := o.pool.db.Stats().OpenConnections; n > 0 {
		d.Errorf("%d connections stay with the server", n)
	}
	d.refused(o.Commit(d.Context(), "idle"), "name the primary")
	d.refused(d.send(spec), "name the primary")
	d.wantRows("")
}

func hangingWrite(d *database) {
	spec := d.global(counts)
	u, err := url.Parse(d.server.DSN("admin"))
	d.must(err)
	relay := emittest.NewRelay(d.T, u.Host)
	u.Host = relay.Address
	d.connectAs(u.String())
	d.refused(relay.Hangs(d.T, d.opener(), spec, count("a", 1)), "stopped responding")
	d.query("CREATE TRIGGER slow BEFORE INSERT ON t FOR EACH ROW SET NEW.n = NEW.n + SLEEP(4)")
	d.must(d.send(spec, count("b", 1)))
	d.wantRows("a|1 b|1")
}

func fewPrivileges(d *database) {
	spec := d.global(counts)
	try := func() error { return d.opener().Try(d.Context(), spec) }
	d.query("CREATE USER app IDENTIFIED BY 'another'")
	d.connectAs(d.server.DSN("app"))
	d.refused(d.opener().Ping(d.Context(), "db"), "correct the secret")
	d.query("ALTER USER app IDENTIFIED BY '" + server.Password + "'; GRANT SELECT, INSERT, UPDATE, DELETE ON db.* TO app")
	d.refused(try(), "CREATE command denied")
	d.query("GRANT CREATE ON db.* TO app")
	d.must(try())
	d.want("SHOW TABLES", "")
	d.must(d.open(spec).Write(d.Context(), []rows.Row{count("fenced", 1)}))
	d.query("REVOKE CREATE ON db.* FROM app")
	d.must(d.send(spec, count("a", 1)))
	for _, privilege := range []string{"SELECT", "INSERT", "UPDATE", "DELETE"} {
		d.query("REVOKE " + privilege + " ON db.* FROM app")
		d.refused(try(), privilege+" command denied")
		d.query("GRANT " + privilege + " ON db.* TO app")
	}
	d.must(try())
	d.wantRows("a|1")
	d.query("SET GLOBAL read_only = ON")
	defer d.query("SET GLOBAL read_only = OFF")
	d.refused(try(), "name the primary")
	d.refused(d.send(spec), "name the primary")
}

func restartWithTLS(d *database) {
	spec := d.global(counts)
	d.must(d.send(spec, count("committed", 1)))
	o := d.open(spec)
	d.must(o.Write(d.Context(), []rows.Row{count("open", 1)}))
	d.server.Kill()

	web := httptest.NewTLSServer(nil) // for its certificate, which names 127.0.0.1
	web.Close()
	save := func(kind string, der []byte) string {
		path := filepath.Join(d.TempDir(), "pem")
		d.must(os.WriteFile(path, pem.EncodeToMemory(&pem.Block{Type: kind, Bytes: der}), 0o600))
		return path
	}
	key, err := x509.MarshalPKCS8PrivateKey(web.TLS.Certificates[0].PrivateKey)
	d.must(err)
	certificate := save("CERTIFICATE", web.Certificate().Raw)
	d.server.Run(d.T, "--ssl-cert="+certificate, "--ssl-key="+save("PRIVATE KEY", key))
	if o.Commit(d.Context(), "lost") == nil || *d.open(spec).cursor != "cursor" {
		d.Error("a transaction has survived the restart")
	}
	d.wantRows("committed|1")

	d.query("CREATE USER careful IDENTIFIED BY '" + server.Password + "' REQUIRE SSL; GRANT ALL ON db.* TO careful")
	ping := func(parameters string) error {
		d.connectAs(d.server.DSN("careful") + parameters)
		return d.opener().Ping(d.Context(), "db")
	}
	authority := "?ssl-ca=" + url.QueryEscape(certificate)
	d.must(errors.Join(ping(""), ping(authority), ping(authority+"&ssl-mode=VERIFY_IDENTITY")))
	d.refused(ping("?ssl-mode=DISABLED"), "Access denied")
	d.refused(ping("?ssl-mode=VERIFY_IDENTITY"), "unknown authority")
	d.refused(verifyChain([]*x509.Certificate{web.Certificate()}, x509.NewCertPool()), "unknown authority")
}
