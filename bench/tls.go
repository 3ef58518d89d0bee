package main

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"
)

// callers is how many calls measureTLS has in progress.
const callers = 16

// measureTLS measures the processor time of three nodes with required TLS beside plain text, in turns.
func measureTLS(ctx context.Context, args []string) error {
	f := flags("tls")
	watershed, jobs := pathFlags(f)
	events := f.Int64("events", 1_000_000, "records from Kafka")
	calls := f.Int("calls", 10_000, "writes, and as many reads")
	rounds := f.Int("rounds", 3, "measurements of each, with a new deployment each")
	_ = f.Parse(args) // exits by itself
	if *watershed == "" || *rounds < 1 || *calls < callers || *events < partitions {
		return errors.New("--watershed is needed, and some --rounds, --calls and --events")
	}
	var costs [2][3][]float64 // without and with; a record, a write, a read
	before := load()
	for range *rounds {
		for with, more := range [2][]string{nil, {"--tls"}} {
			r, err := fill(ctx, *watershed, *jobs, usualShards, *events, 10_000, time.Millisecond, "", more...)
			if err != nil {
				return fmt.Errorf("records: %w", err)
			}
			write, read, err := callCosts(ctx, *watershed, *calls, more)
			if err != nil {
				return fmt.Errorf("calls: %w", err)
			}
			for i, cost := range [...]float64{float64(r.cpu.Microseconds()) / float64(*events), write, read} {
				costs[with][i] = append(costs[with][i], cost)
			}
		}
	}
	fmt.Printf("\n**3 nodes, %d shards, %d records, %d calls of each kind**: %d rounds, load %s before and %s after\n\n", usualShards, *events, *calls,
		*rounds, before, load())
	fmt.Println("| µs of the three nodes' processors | plain text | TLS | TLS / plain, round by round |\n|---|---|---|---|")
	for i, what := range [...]string{"a record from Kafka", "a write of 100 bytes to an owned table", "a read of it"} {
		var ratios []float64
		for round, plain := range costs[0][i] {
			ratios = append(ratios, costs[1][i][round]/plain)
		}
		fmt.Printf("| %s | %s | %s | %s |\n", what, spreadOf(costs[0][i]), spreadOf(costs[1][i]), spreadOf(ratios))
	}
	return nil
}

// callCosts returns the nodes' processor time for a write and for a read, in µs.
func callCosts(ctx context.Context, watershed string, calls int, more []string) (write, read float64, err error) {
	d, err := deploy(ctx, watershed, usualShards, more...)
	if err != nil {
		return 0, 0, err
	}
	defer d.stop()
	table, _, err := d.table(ctx, "kept", "owned", "region")
	if err != nil {
		return 0, 0, err
	}
	value := make([]byte, 100)
	cost := func(call func(key string) error) (float64, error) {
		u, err := d.during(func() error {
			var calling errgroup.Group
			calling.SetLimit(callers)
			for i := range calls {
				calling.Go(func() error { return call(fmt.Sprint(i)) })
			}
			return calling.Wait()
		})
		return float64(u.cpu.Microseconds()) / float64(calls), err
	}
	if write, err = cost(func(key string) error { _, err := table.Put(ctx, key, value); return err }); err != nil {
		return 0, 0, err
	}
	read, err = cost(func(key string) error { _, err := table.Get(ctx, key); return err })
	return write, read, err
}

// access returns the folder that the deployment's clients need, "" without TLS.
func (d *deployment) access() string {
	if !slices.Contains(d.more, "--tls") {
		return ""
	}
	return filepath.Join(d.dir, "access")
}

// metrics returns a node's metrics.
func (d *deployment) metrics(ctx context.Context, address string) ([]byte, error) {
	if d.access() == "" {
		return fetch(ctx, "http://"+address+"/metrics")
	}
	ca, missing := os.ReadFile(filepath.Join(d.access(), "ca.crt"))
	token, err := os.ReadFile(filepath.Join(d.access(), "token"))
	if err := errors.Join(missing, err); err != nil {
		return nil, err
	}
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "https://"+address+"/metrics", nil)
	if err != nil {
		return nil, err
	}
	req.Header.Set("Authorization", "Bearer "+strings.TrimSpace(string(token)))
	config := &tls.Config{RootCAs: x509.NewCertPool()}
	config.RootCAs.AppendCertsFromPEM(ca)
	return answerTo(&http.Client{Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}, req)
}
