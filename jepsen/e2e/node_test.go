package e2e

import (
	"net"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/watershed-db/watershed/jepsen/port"
)

// freeAddress returns an address that is reserved for the test.
func freeAddress(t testing.TB) string {
	t.Helper()
	return port.Address(port.For(t))
}

// broker runs a Kafka of the test's own at an address, "" for any.
func broker(t testing.TB, address string) (*kfake.Cluster, *kgo.Client) {
	t.Helper()
	var opts []kfake.Opt
	if address != "" {
		_, port, err := net.SplitHostPort(address)
		if err != nil {
			t.Fatal(err)
		}
		n, err := strconv.Atoi(port)
		if err != nil {
			t.Fatal(err)
		}
		opts = append(opts, kfake.Ports(n))
	} else {
		opts = append(opts, kfake.NumBrokers(1))
	}
	return brokerWith(t, opts...)
}

func brokerWith(t testing.TB, opts ...kfake.Opt) (*kfake.Cluster, *kgo.Client) {
	t.Helper()
	cluster, err := kfake.NewCluster(opts...)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	cl, err := kgo.NewClient(kgo.SeedBrokers(cluster.ListenAddrs()...), kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.MetadataMinAge(minAge))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cluster, cl
}

func TestNodeRefusesAPortInUse(t *testing.T) {
	for _, which := range []string{"raft", "grpc", "http"} {
		t.Run(which, func(t *testing.T) {
			n := newNode(t, "127.0.0.1:1")
			address := map[string]string{"raft": n.Raft, "grpc": n.GRPC, "http": n.HTTP}[which]
			l, err := net.Listen("tcp", address)
			if err != nil {
				t.Fatal(err)
			}
			defer l.Close()
			n.startRefused(address, "in use")
		})
	}
}

func TestNodeRefusesAFolderThatIsNotItsOwn(t *testing.T) {
	binary(t)
	cluster, _ := broker(t, "")
	kafka := cluster.ListenAddrs()[0]
	n := newNode(t, kafka)
	n.start()

	t.Run("locked", func(t *testing.T) {
		second := newNode(t, kafka)
		second.Data = n.Data
		second.startRefused(n.Data, "in use by another process")
		n.lives()
	})
	n.stop()
	t.Run("of another deployment", func(t *testing.T) {
		others := newCluster(t, 2)
		others.Name = "others"
		second := others.addSingle(solo, kafka)
		second.Data = n.Data
		second.startRefused(n.Data, "deployment", "rides", "others")
	})
	t.Run("of a newer version", func(t *testing.T) {
		name := filepath.Join(n.Data, "identity.json")
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		newer := strings.Replace(string(text), `"version": 1`, `"version": 99`, 1)
		if err := os.WriteFile(name, []byte(newer), 0o600); err != nil {
			t.Fatal(err)
		}
		n.startRefused(n.Data, "newer version")
		if after, err := os.ReadFile(name); err != nil || string(after) != newer {
			t.Errorf("the folder was changed: %s, %v", after, err)
		}
		if err := os.WriteFile(name, text, 0o600); err != nil {
			t.Fatal(err)
		}
	})
	t.Run("of something else", func(t *testing.T) {
		second := newNode(t, kafka)
		if err := os.MkdirAll(filepath.Join(second.Data, "photos"), 0o755); err != nil {
			t.Fatal(err)
		}
		second.startRefused(second.Data, "photos")
	})
	t.Run("that is a file", func(t *testing.T) {
		second := newNode(t, kafka)
		if err := os.WriteFile(second.Data, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		second.startRefused(second.Data)
	})
	t.Run("read-only", func(t *testing.T) {
		if err := os.WriteFile("/sys/watershed-e2e", nil, 0o600); err == nil {
			t.Skip("nothing here is read-only")
		}
		second := newNode(t, kafka)
		second.Data = "/sys/watershed-e2e"
		second.startRefused(second.Data, "not writable")
	})
	t.Run("on a full disk", func(t *testing.T) {
		second := newNode(t, kafka)
		disk := smallDisk(t, 1)
		fill(t, disk, 0)
		second.Data = filepath.Join(disk, "data")
		second.startRefused(second.Data, "full disk")
	})
	n.start() // nothing was harmed
	n.lives()
}

func TestNodeRefusesAConfiguration(t *testing.T) {
	binary(t)
	n := newNode(t, "127.0.0.1:1")
	whole, err := os.ReadFile(n.config())
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ name, old, new, want string }{
		{"unknown field", "shards:", "shard: 1\nshards:", ":5:"},
		{"wrong type", "shards: 2", "shards: two", ":5:"},
		{"too many shards", "shards: 2", "shards: 5000", ":5:"},
		{"a region that is not among the regions", "region: solo", "region: sola", "sola"},
		{"a node that is not among the nodes", "node: solo-1", "node: solo-2", "solo-2"},
		{"no brokers", "kafka: {brokers: [\"127.0.0.1:1\"]}", "kafka: {brokers: []}", "brokers"},
		{"a bare secret", "kafka: {", "kafka: {sasl: {mechanism: plain, user: a, password: hunter2}, ", "password"},
	} {
		t.Run(c.name, func(t *testing.T) {
			text := strings.Replace(string(whole), c.old, c.new, 1)
			if text == string(whole) {
				t.Fatalf("%q is not in %s", c.old, whole)
			}
			file := filepath.Join(t.TempDir(), "node.yaml")
			if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
				t.Fatal(err)
			}
			r := watershed(t, nil, "node", "--config", file)
			r.refused(t, 1, "node.yaml", c.want)
			if strings.Contains(string(r.stderr), "hunter2") {
				t.Error("the secret is told")
			}
			if _, err := os.Stat(n.Data); !os.IsNotExist(err) {
				t.Errorf("a data folder was made: %v", err)
			}
		})
	}
	watershed(t, nil, "node", "--config", filepath.Join(t.TempDir(), "none.yaml")).refused(t, 1, "none.yaml")
	watershed(t, nil, "node").refused(t, 2, "--config")
}
