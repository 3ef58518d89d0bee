package captures

import (
	"context"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/internal/devcluster"
	"github.com/watershed-db/watershed/jepsen/postgres"
)

const password = "a-password-to-keep"

// deployment is a database with the nodes that have it as the target shop.
type deployment struct {
	*testing.T
	*devcluster.Cluster
	server  *postgres.Server // nil with another database
	shop    string           // the DSN of its owner
	regions map[string]struct {
		GRPC, SQL, Kafka []string
		PIDs             []int
	}
}

// guide returns the blocks of SQL in the manual's page.
func guide(t *testing.T) []string { return blocksOf(t, "capture.md") }

func blocksOf(t *testing.T, name string) (blocks []string) {
	page, err := os.ReadFile("../../../docs/guides/" + name)
	if err != nil {
		t.Fatal(err)
	}
	for _, rest := range strings.Split(string(page), "```sql\n")[1:] {
		block, _, _ := strings.Cut(rest, "```")
		blocks = append(blocks, block)
	}
	return blocks
}

func statements(block string) []string { return strings.Split(strings.TrimSuffix(block, ";\n"), ";\n") }

// deploy prepares the database as the guide does, and starts regions of one node.
func deploy(t *testing.T, flags ...string) *deployment {
	d := &deployment{T: t, server: postgres.Serve(t)}
	setup := []string{`CREATE ROLE app LOGIN PASSWORD '` + password + `'`, `CREATE DATABASE shop OWNER app`}
	for _, statement := range append(setup, statements(guide(t)[1])...) {
		d.server.Query(t, statement)
	}
	d.restartDatabase()
	d.shop = strings.TrimSuffix(d.server.As("app", password), "postgres") + "shop"
	d.start("postgres", d.shop, password, flags)
	return d
}

// start starts regions of one node, with a target of a kind. Their logs must not have its password.
func (d *deployment) start(kind, dsn, password string, flags []string) {
	t, dir := d.T, d.TempDir()
	secret := filepath.Join(t.TempDir(), "dsn")
	d.must(os.WriteFile(secret, []byte(dsn), 0o600))
	binary, err := devcluster.Binary(t.Context(), dir)
	d.must(err)
	d.Cluster, err = devcluster.Start(t.Context(), binary, dir, append([]string{"--nodes", "1", "--shards", "2", "--sql-ddl", "--target", kind + ":shop=file:" + secret}, flags...)...)
	d.must(err)
	t.Cleanup(func() {
		d.Stop()
		logs, _ := filepath.Glob(filepath.Join(dir, "watershed-data", "*", "*", "node.log"))
		for _, name := range logs {
			text, _ := os.ReadFile(name)
			if strings.Contains(string(text), password) {
				t.Errorf("%s has the password", name)
			}
			if t.Failed() {
				t.Logf("%s:\n%s", name, text[max(0, len(text)-3000):])
			}
		}
	})
	text, err := os.ReadFile(filepath.Join(dir, "watershed-data", "endpoints.json"))
	d.must(err)
	d.must(json.Unmarshal(text, &struct{ Regions any }{&d.regions}))
}

func (d *deployment) must(err error) {
	d.Helper()
	if err != nil {
		d.Fatal(err)
	}
}

func (d *deployment) restartDatabase() {
	d.server.Kill()
	d.must(d.server.Run(d.Context()))
}

// at returns the DSN of a region's node.
func (d *deployment) at(region string) string {
	return "postgres://any@" + d.regions[region].SQL[0] + "/watershed"
}

// query returns the rows of a statement's last result, sorted, with | between columns.
func query(ctx context.Context, dsn, sql string) (rows []string, _ error) {
	ctx, cancel := context.WithTimeout(ctx, 30*time.Second)
	defer cancel()
	conn, err := pgconn.Connect(ctx, dsn)
	if err != nil {
		return nil, err
	}
	defer conn.Close(ctx)
	results, err := conn.Exec(ctx, sql).ReadAll()
	if err != nil {
		return nil, fmt.Errorf("%.200s: %w", sql, err)
	}
	for _, row := range results[len(results)-1].Rows {
		rows = append(rows, strings.Join(lists.Map(row, func(cell []byte) string { return string(cell) }), "|"))
	}
	slices.Sort(rows)
	return rows, nil
}

func (d *deployment) exec(dsn, sql string) []string {
	d.Helper()
	rows, err := query(d.Context(), dsn, sql)
	d.must(err)
	return rows
}

func (d *deployment) run(region string, args ...string) string {
	d.Helper()
	out, err := d.Cluster.Run(d.Context(), append(args, "--endpoint", d.regions[region].GRPC[0])...)
	d.must(err)
	return out
}

func (d *deployment) dev(args ...string) {
	d.Helper()
	_, err := d.Cluster.Run(d.Context(), append([]string{"dev"}, args...)...)
	d.must(err)
}

// await asks until an answer is "", and fails with the last one.
func (d *deployment) await(patience time.Duration, lacks func() string) {
	d.Helper()
	ctx, cancel := context.WithTimeout(d.Context(), patience)
	defer cancel()
	for what := lacks(); what != ""; what = lacks() {
		if !clock.Sleep(ctx, 300*time.Millisecond) {
			d.Fatal(what)
		}
	}
}

func (d *deployment) awaitRows(dsn, sql string, want ...string) {
	d.Helper()
	d.await(time.Minute, func() string {
		if got, err := query(d.Context(), dsn, sql); err != nil || !slices.Equal(got, want) {
			return fmt.Sprintf("%s gives %.100q (%v), want %.100q", sql, got[:min(len(got), 8)], err, want[:min(len(want), 8)])
		}
		return ""
	})
}
