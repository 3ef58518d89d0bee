package e2e

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/jepsen/valkey"
)

func init() { sinkKinds["valkey"] = sinkInValkey }

func secretOf(t *testing.T, text string) string {
	name := filepath.Join(t.TempDir(), "secret")
	noError(t, os.WriteFile(name, []byte(text), 0o600))
	return "file:" + name
}

// cacheOf returns two sinks in the server that primary returns: one keeps all windows, and one the latest.
func cacheOf(t *testing.T, primary func() *valkey.Server) *checkedSink {
	read := func(pattern string) (rows []sinkRow) {
		for _, text := range primary().Rows(t, pattern) {
			rows = append(rows, rowsOfLines(t, []byte(text))...)
		}
		return rows
	}
	return &checkedSink{item: "{valkey: {target: cache, keep: windows}}, {valkey: {target: cache, prefix: latest}}",
		read: func() []sinkRow { return read("kills:*") },
		more: func(want map[string]sinkRow) {
			newest := map[string]sinkRow{}
			for _, v := range want {
				if v.End.After(newest[v.Key.K].End) {
					newest[v.Key.K] = v
				}
			}
			want = maps.Clone(want)
			maps.DeleteFunc(want, func(_ string, v sinkRow) bool { return !v.End.Equal(newest[v.Key.K].End) })
			(&checkedSink{read: func() []sinkRow { return read("latest:*") }}).check(t, "valkey, latest", want)
		}}
}

func sinkInValkey(t *testing.T) *checkedSink {
	if valkey.Program() == "" {
		leftout.Note(t, "Valkey", valkey.ErrMissing)
		return nil
	}
	return cacheIn(t, valkey.Serve(t))
}

func cacheIn(t *testing.T, server *valkey.Server) *checkedSink {
	s := cacheOf(t, func() *valkey.Server { return server })
	s.target = "valkey:cache=" + secretOf(t, server.URL())
	return s
}

func TestValkeyIsRefilledWhenItComesBackEmptyOrWithOldRows(t *testing.T) {
	t.Parallel()
	binary(t)
	server := valkey.Serve(t)
	cache := cacheIn(t, server)
	d := startDev(t, t.TempDir(), "--regions", east, "--nodes", "1", "--shards", "2", "--target", cache.target)
	flow := newFlow(t, d.Regions[east].Kafka[0], 1)
	file := strings.Replace(killsJob, "SINKS", "{kafka: {topic: rows}}, "+cache.item, 1)
	d.apply(east, writeJob(t, file))
	for _, empty := range []bool{true, false} {
		await(t, settleWithin, "Valkey to get rows", func() (bool, string) { return len(cache.read()) > 0, "it is empty" })
		server.Do(t, "SAVE")
		flow.goesOn()
		server.Kill()
		if empty {
			server.Forget()
		}
		noError(t, server.Run(t.Context()))
	}
	cache.check(t, "valkey", flow.end(file))
	askInstead(t, d.Regions[east].GRPC[0], flow)
}

// The server evicts at first. Later it restarts empty, while no events come.
func TestTheValkeyPageRunsAsPrinted(t *testing.T) {
	t.Parallel()
	server := valkey.Serve(t, "maxmemory 1gb", "maxmemory-policy allkeys-lru")
	client, err := exec.LookPath(strings.TrimSuffix(valkey.Program(), "server") + "cli")
	if err != nil {
		leftout.Skip(t, "Valkey", err)
	}
	d, read := tryIt(t, "guides/valkey.md", "redis://USER:PASSWORD@HOST:PORT", server.URL(), "valkey-cli", client)
	awaitRow := func() {
		t.Helper()
		await(t, settleWithin, "the row of the second minute", func() (bool, string) {
			said := read()
			return strings.Contains(said, `"window_end":"2026-06-01T08:02:00Z","key":{"area":"dr5"},"rides":52,`), said
		})
	}
	awaitShown(t, d, "noeviction")
	server.Do(t, "CONFIG", "SET", "maxmemory-policy", "noeviction")
	server.Do(t, "CONFIG", "REWRITE")
	awaitRow()
	server.Kill()
	noError(t, server.Run(t.Context()))
	awaitRow()

	page := openPage(t, "guides/valkey.md", "")
	page.file("rides.sql", strings.Replace(sqlBlock.FindStringSubmatch(page.page)[1], "GROUP BY", "WHERE ts < TIMESTAMP '2026-06-01 08:01:00' GROUP BY", 1))
	firstMinute := filepath.Join(page.dir, "rides.sql")
	must(t, append([]string{"job", "apply", firstMinute, "--replace", "--at", "earliest"}, d.endpoint("local")...)...)
	await(t, settleWithin, "the row before the one that a correction retracts", func() (bool, string) {
		said := read()
		return strings.Contains(said, `"window_end":"2026-06-01T08:01:00Z"`), said
	})
}

// The primary is full for a while. Then it is cut off from its replica and killed, and a sentinel promotes the replica.
func TestValkeyHasTheOraclesRowsAfterItWasFullAndFailedOver(t *testing.T) {
	t.Parallel()
	binary(t)
	primary := valkey.Serve(t)
	host, port := primary.HostAndPort()
	replica := valkey.Serve(t, "replicaof "+host+" "+port)
	await(t, settleWithin, "the replica", func() (bool, string) {
		said := replica.Do(t, "INFO", "replication")
		return strings.Contains(said, "master_link_status:up"), said
	})
	sentinel := valkey.Serve(t, fmt.Sprintf("sentinel monitor rows %s %s 1", host, port), "sentinel auth-pass rows "+valkey.Password,
		"sentinel down-after-milliseconds rows 600000")
	cache := cacheOf(t, func() *valkey.Server { return primary })
	cluster, _ := broker(t, "")
	flow := newFlow(t, cluster.ListenAddrs()[0], 1)
	c := found(t, cluster.ListenAddrs()[0], 2, fmt.Sprintf("targets: {valkey: [{name: cache, url: %q, sentinel_password: %q}]}\n",
		secretOf(t, sentinel.URL()+"?master_set=rows"), secretOf(t, valkey.Password)), "a")
	file := strings.Replace(killsJob, "SINKS", cache.item, 1)
	await(t, settleWithin, "the format that the sink needs", func() (bool, string) {
		r := watershed(t, nil, append([]string{"job", "apply", writeJob(t, file)}, c.endpoint(east)...)...)
		return r.status == 0, string(r.stderr)
	})
	goesOn := func() {
		before := len(cache.read())
		await(t, settleWithin, "more rows", func() (bool, string) { return len(cache.read()) > before+30, fmt.Sprint("it had ", before) })
	}
	goesOn()
	primary.Do(t, "CONFIG", "SET", "maxmemory", "1")
	await(t, settleWithin, "job show to say why rows wait", func() (bool, string) {
		said := string(must(t, append([]string{"job", "show", "kills"}, c.endpoint(east)...)...))
		return strings.Contains(said, "raise maxmemory"), said
	})
	primary.Do(t, "CONFIG", "SET", "maxmemory", "0")
	primary.Do(t, "ACL", "SETUSER", "default", "-psync", "-sync")
	primary.Do(t, "CLIENT", "KILL", "TYPE", "replica")
	goesOn()
	primary.Kill()
	primary = replica
	await(t, settleWithin, "the failover", func() (bool, string) {
		_, err := sentinel.Try(t.Context(), "SENTINEL", "FAILOVER", "rows")
		return err == nil, fmt.Sprint(err)
	})
	await(t, settleWithin, "the promotion, which closes the connections of readers", func() (bool, string) {
		said := fmt.Sprint(replica.Try(t.Context(), "INFO", "replication"))
		return strings.Contains(said, "role:master"), said
	})
	goesOn()
	cache.check(t, "valkey", flow.end(file))
}
