package service

import (
	"strings"
	"sync/atomic"
	"time"

	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/shard/catalog"
)

const (
	// callWait and streamWait are how long refused callers are told to wait before they try again.
	callWait   = 50 * time.Millisecond
	streamWait = time.Second
	// maxPeerStreams bounds the streams of workers and of other regions' shards. There is one for each shard, node and region.
	maxPeerStreams = 1 << 14
	// maxHealthCalls bounds the health checks whose messages are being read, where there is TLS: anybody may send those.
	maxHealthCalls = 64
	// maxHealthMessage bounds the message of a health check, which names a service at most.
	maxHealthMessage = 1024
	// maxStreams bounds the calls and streams in progress on one connection. Further ones wait at the client.
	maxStreams = 1000
	// callWorkers is the number of goroutines that answer calls. They are kept, since the stack of a new goroutine would have
	// to grow for each call. When all are busy, a call gets a goroutine of its own.
	callWorkers = 128
)

// bounds limit what the gRPC port accepts at the same time.
type bounds struct {
	calls, inner    *limit.Limit // unary, from outside and within the region
	scans, reads    *limit.Limit // streams of rows, from outside and within the region
	watchers, peers *limit.Limit
	health, builtIn *limit.Limit // of gRPC's own services: unread health checks, and streams

	jobs        int64
	refusedJobs atomic.Uint64
}

func newBounds(c config.Limits, shown *limit.Set) *bounds {
	// Calls within the region have their own bound, so that reads from outside can't keep writes out.
	return &bounds{
		calls:    shown.Add(limit.New("calls", "calls", int64(c.Calls), callWait)),
		inner:    shown.Add(limit.New("region_calls", "calls", int64(c.Calls), callWait)),
		scans:    shown.Add(limit.New("scans", "scans", int64(c.Scans), streamWait)),
		reads:    shown.Add(limit.New("region_reads", "reads", int64(c.Calls+c.Scans), callWait)),
		watchers: shown.Add(limit.New("watchers", "watchers", int64(c.Watchers), streamWait)),
		peers:    shown.Add(limit.New("peer_streams", "streams", maxPeerStreams, streamWait)),
		health:   shown.Add(limit.New("health_checks", "calls", maxHealthCalls, callWait)),
		builtIn:  shown.Add(limit.New("health_streams", "streams", maxPeerStreams, streamWait)),
		jobs:     int64(min(c.Jobs, catalog.MaxSources)), // shards and other regions read no longer lists
	}
}

// show exports the server's bounds that have no limit.Limit.
func (s *Server) show(shown *limit.Set) {
	shown.Show("jobs", func() int64 { return s.bounds.jobs }, func() int64 { return int64(s.o.Router.State(0).Catalog().Live()) },
		s.bounds.refusedJobs.Load)
}

// unary returns the bound for a unary call, or nil for calls that must always get through.
func (b *bounds) unary(method string) *limit.Limit {
	switch {
	case strings.HasPrefix(method, "/watershed.v1."):
		return b.calls
	case strings.HasPrefix(method, "/watershed."):
		return b.inner
	}
	return nil
}

// stream returns the bound for a stream.
func (b *bounds) stream(method string) *limit.Limit {
	switch {
	case strings.HasSuffix(method, ".StateService/Scan"), strings.HasSuffix(method, ".StateService/ScanTable"), strings.HasSuffix(method, ".CatalogService/ReadSource"),
		strings.HasPrefix(method, "/watershed.v1.AuditService/"), strings.HasSuffix(method, ".LifecycleService/Repair"):
		return b.scans
	case strings.HasSuffix(method, ".StateService/Watch"):
		return b.watchers
	case strings.HasSuffix(method, ".ShardService/Read"):
		return b.reads
	case strings.HasPrefix(method, "/grpc."): // anybody may watch the health, and must not keep other regions out by it
		return b.builtIn
	}
	return b.peers
}
