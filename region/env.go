package region

import (
	"github.com/hashicorp/go-hclog"
	"github.com/prometheus/client_golang/prometheus"

	"github.com/watershed-db/watershed/internal/beat"
	"github.com/watershed-db/watershed/internal/budget"
	"github.com/watershed-db/watershed/processor/meter"
	"github.com/watershed-db/watershed/region/api/access"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/base/limit"
	"github.com/watershed-db/watershed/region/base/trace"
	"github.com/watershed-db/watershed/region/raft/router"
)

// Env is what a part of a node works with. The parts share it and change nothing in it.
type Env struct {
	Config     config.Config
	Router     *router.Router
	Conns      *router.Conns // to nodes of any region
	Guard      *access.Guard
	Registerer prometheus.Registerer
	Bounds     *limit.Set    // exports the node's limits
	Tracer     *trace.Tracer // nil without traces
	Buffers    budget.Memory // counts the buffers that have no part of the memory for themselves; may be nil
	Meter      *meter.Meter
	Pacer      *beat.Pacer
	Logger     hclog.Logger
	LimitBulk  func(config.Size) // changes peers.bulk_rate while the node runs
}

func (n *Node) limitBulk(rate config.Size) { n.peers.LimitBulk(rate) }
