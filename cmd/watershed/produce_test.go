package main

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
)

// commandPatience is how long a test waits for a command's records.
const commandPatience = 30 * time.Second

// devFolder writes the files of a running deployment: two regions, the first with its Kafka at address.
func devFolder(t *testing.T, address string) string {
	t.Helper()
	dir := t.TempDir()
	for name, text := range map[string]string{
		"dev.json":       `{"version":1,"shards":1,"regions":[{"name":"us-east"},{"name":"eu-west"},{"name":"tie","witness":true}]}`,
		"endpoints.json": fmt.Sprintf(`{"version":1,"regions":{"eu-west":{"kafka":["127.0.0.1:1"]},"us-east":{"kafka":[%q]},"tie":{}}}`, address),
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

// The lines of a file go to the topic's partitions in turn, so that all sources advance and windows close.
func TestProduceSpreadsLinesOverPartitionsInTurn(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(3, "orders"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	address := cluster.ListenAddrs()[0]
	dir := devFolder(t, address)
	lines := filepath.Join(t.TempDir(), "orders.csv")
	if err := os.WriteFile(lines, []byte("item,price\nkettle,39.90\n\nlamp,64.50\r\nmug,12\ntray,7"), 0o644); err != nil {
		t.Fatal(err)
	}
	array := filepath.Join(t.TempDir(), "orders.json")
	if err := os.WriteFile(array, []byte("[\n  {\"item\": \"cup\"},\n  {\"item\": \"jug\"}\n]\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	for _, args := range [][]string{
		{"orders", array, "--kafka", address},
		{"orders", lines, "--data", dir, "--skip", "1"},
		{"us-east/orders", lines, "--data", dir, "--skip", "4"},
		{"orders", lines, "--kafka", address, "--skip", "4"},
	} {
		if out, stderr, status := watershed(t, append([]string{"produce"}, args...)...); status != 0 || len(out) > 0 || !strings.Contains(stderr, "written to orders, 3 partitions") {
			t.Fatalf("%v: status %d, %s%s", args, status, out, stderr)
		}
	}
	reader, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.ConsumeTopics("orders"))
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	got := map[int32]string{}
	for n := 0; n < 8; {
		ctx, cancel := context.WithTimeout(t.Context(), commandPatience)
		fetches := reader.PollFetches(ctx)
		cancel()
		if err := fetches.Err(); err != nil {
			t.Fatal(err)
		}
		fetches.EachRecord(func(r *kgo.Record) { got[r.Partition] += string(r.Value) + "\n"; n++ })
	}
	want := map[int32]string{0: "{\"item\": \"cup\"}\nkettle,39.90\ntray,7\ntray,7\ntray,7\n", 1: "{\"item\": \"jug\"}\nlamp,64.50\n", 2: "mug,12\n"}
	if fmt.Sprint(got) != fmt.Sprint(want) {
		t.Errorf("the topic holds %q, want %q", got, want)
	}

	for name, test := range map[string]struct {
		args   []string
		status int
		says   string
	}{
		"no such topic":        {[]string{"rides", lines, "--data", dir}, 1, "there is no topic rides"},
		"no such file":         {[]string{"orders", lines + "x", "--data", dir}, 1, "no such file"},
		"no such region":       {[]string{"ap-south/orders", lines, "--data", dir}, 1, "there is no region ap-south"},
		"the witness":          {[]string{"tie/orders", lines, "--data", dir}, 1, "region tie has no Kafka"},
		"no deployment":        {[]string{"orders", lines, "--data", t.TempDir()}, 1, "give --data with the directory"},
		"no topic in the name": {[]string{"us-east/", lines}, 2, "want TOPIC or REGION/TOPIC"},
		"two ways to say it":   {[]string{"us-east/orders", lines, "--kafka", address}, 2, "give only one of them"},
		"less than nothing":    {[]string{"orders", lines, "--skip", "-1"}, 2, "want 0 or more"},
	} {
		if out, stderr, status := watershed(t, append([]string{"produce"}, test.args...)...); status != test.status || len(out) > 0 || !strings.Contains(stderr, test.says) {
			t.Errorf("%s: status %d, %s%s", name, status, out, stderr)
		}
	}
}

func TestProduceAndConsumeLogInAsANodesFileSays(t *testing.T) {
	cluster, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, "orders"), kfake.EnableSASL(), kfake.Superuser("PLAIN", "app", "hunter2"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cluster.Close)
	file := func(text string) string {
		path := filepath.Join(t.TempDir(), "file")
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		return path
	}
	login := fmt.Sprintf("kafka: {brokers: [%q], sasl: {mechanism: plain, user: app, password: 'file:%s'}}", cluster.ListenAddrs()[0], file("hunter2"))
	node := "{deployment: d, region: a, data: data, shards: 1, regions: [], nodes: [], " + login + "}"
	if _, stderr, status := watershed(t, "produce", "orders", file("kettle"), "--config", file(node)); status != 0 {
		t.Fatal(stderr)
	}
	if out, stderr, _ := watershed(t, "consume", "orders", "--config", file(login)); !strings.Contains(string(out), "kettle") {
		t.Errorf("%s%s", out, stderr)
	}
}
