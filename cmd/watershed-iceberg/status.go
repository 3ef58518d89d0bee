package main

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"sync"
	"time"

	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"
	"github.com/prometheus/client_golang/prometheus/collectors"
	"github.com/prometheus/client_golang/prometheus/promhttp"

	"github.com/watershed-db/watershed/cmd/watershed-iceberg/internal/commit"
)

// status is what a committer tells over HTTP.
type status struct {
	registry                                           *prometheus.Registry
	commits, files, rows, skipped, conflicts, failures prometheus.Counter

	mu       sync.Mutex
	complete time.Time // when the table last had all files, or the start
	err      error     // why it lacks some
}

func newStatus(table string) *status {
	s := &status{registry: prometheus.NewRegistry(), complete: time.Now()}
	labels := prometheus.Labels{"table": table}
	counter := func(name, help string) prometheus.Counter {
		c := prometheus.NewCounter(prometheus.CounterOpts{Name: name, Help: help, ConstLabels: labels})
		s.registry.MustRegister(c)
		return c
	}
	s.commits = counter("watershed_iceberg_commits_total", "Commits that the catalog has confirmed.")
	s.files = counter("watershed_iceberg_files_total", "Files in those commits.")
	s.rows = counter("watershed_iceberg_rows_total", "Rows in those files.")
	s.skipped = counter("watershed_iceberg_skipped_total", "Missing files, or holes of an archive, that were passed over.")
	s.conflicts = counter("watershed_iceberg_conflicts_total", "Commits that were repeated because another came first.")
	s.failures = counter("watershed_iceberg_failures_total", "Tries after which files still wait.")
	behind := prometheus.GaugeOpts{Name: "watershed_iceberg_behind_seconds", Help: "Time since the table last had all files, or since the start.", ConstLabels: labels}
	s.registry.MustRegister(collectors.NewProcessCollector(collectors.ProcessCollectorOpts{}), prometheus.NewGaugeFunc(behind, func() float64 {
		s.mu.Lock()
		defer s.mu.Unlock()
		return time.Since(s.complete).Seconds()
	}))
	return s
}

func (s *status) committed(r commit.Result) {
	s.commits.Inc()
	s.files.Add(float64(r.Files))
	s.rows.Add(float64(r.Rows))
	s.skipped.Add(float64(r.Skipped))
}

// drained notes how a try to commit all files has ended.
func (s *status) drained(err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.err = err
	if err == nil {
		s.complete = time.Now()
	} else {
		s.failures.Inc()
	}
}

// health always answers 200: a restart mends nothing that holds files up.
func (s *status) health(w http.ResponseWriter, _ *http.Request) {
	s.mu.Lock()
	err := s.err
	s.mu.Unlock()
	w.Header().Set("Content-Type", "text/plain; charset=utf-8")
	if err != nil {
		fmt.Fprintln(w, "files wait:", err)
	} else {
		fmt.Fprintln(w, "ok")
	}
}

// serve serves metrics and health until stop is called.
func (s *status) serve(address string, logger hclog.Logger) (stop func(), err error) {
	mux := http.NewServeMux()
	mux.Handle("GET /metrics", promhttp.HandlerFor(s.registry, promhttp.HandlerOpts{}))
	mux.HandleFunc("GET /healthz", s.health)
	listener, err := net.Listen("tcp", address)
	if err != nil {
		return nil, fmt.Errorf("serve HTTP: %w", err)
	}
	logger.Info("serving /metrics and /healthz", "address", listener.Addr().String())
	server := &http.Server{Handler: mux, ReadHeaderTimeout: 5 * time.Second, ReadTimeout: 30 * time.Second, WriteTimeout: 30 * time.Second,
		IdleTimeout: time.Minute, MaxHeaderBytes: 64 << 10}
	go func() {
		if err := server.Serve(listener); !errors.Is(err, http.ErrServerClosed) {
			logger.Error("the metrics server has stopped", "error", err)
		}
	}()
	return func() { _ = server.Close() }, nil
}
