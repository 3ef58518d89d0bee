package house

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
)

const module = "github.com/watershed-db/watershed/"

// may says what each room may import of the others. A room holds what lies in it, but for what has a line of its own, and
// may always import itself; "x/..." stands for x and all in it. A line that allows more than is used is too wide.
var may = map[string][]string{
	"proto":        {},
	"proto/client": {"crdt", "crdt/table", "proto", "internal/secure", "proto/subscriber"},

	"proto/subscriber": {"proto"},

	"crdt":              {"crdt/wire"},
	"crdt/wire":         {},
	"crdt/table":        {"crdt", "crdt/wire"},
	"keyspace":          {"crdt"},
	"internal/clock":    {},
	"internal/cputime":  {},
	"internal/crashfs":  {},
	"internal/durable":  {},
	"processor/flush":   {"crdt"},
	"internal/format":   {},
	"internal/lists":    {},
	"internal/sqltype":  {},
	"internal/captured": {},
	"internal/phrases":  {},
	"internal/written":  {"internal/strict"},
	"internal/locked":   {},
	"internal/budget":   {},
	"internal/cache":    {},
	"internal/income":   {},
	"internal/beat":     {},
	"internal/borrowed": {},
	"internal/prefetch": {},
	"internal/pace":     {},
	"internal/loan":     {},
	"internal/mutant":   {},
	"internal/special":  {},
	"internal/offsets":  {},
	"internal/stack":    {},
	"internal/timing":   {},
	"keyspace/table":    {"crdt", "crdt/table", "keyspace", "internal/strict"},
	"log":               {"internal/strict", "internal/loan", "crdt", "internal/secure"},
	"internal/strict":   {},
	"internal/leftout":  {},
	"internal/long":     {},
	"internal/poll":     {},
	"internal/redial":   {},
	"internal/lease":    {},
	"internal/hang":     {},

	"log/archive": {"crdt", "log", "internal/objects"},

	"region/flow/barrier": {"crdt", "proto", "region/shard/outbox", "region/shard"},

	"log/internal/logtest": {"crdt", "log"},
	"internal/transaction": {},

	// From records to cells, from the bottom, as in processor/DESIGN.md.
	"processor":                     {"crdt", "internal/schema", "log", "processor/plan", "processor/sheet"},
	"processor/outcome":             {"crdt", "processor/decode", "processor/expr"},
	"processor/money":               {"crdt", "processor/expr", "processor/plan"},
	"processor/input":               {"internal/zone", "processor/plan", "processor/times", "internal/recordformat", "processor/decode"},
	"processor/internal/column":     {"crdt", "internal/recordformat", "processor/decimal", "processor/decode", "processor/input", "processor/plan", "processor/sourcemap", "processor/expr", "processor/times"},
	"processor/internal/view":       {"crdt", "internal/recordformat", "processor/decode", "processor/expr", "processor/input", "processor/plan", "processor/times", "log", "processor/internal/column", "internal/schema"},
	"processor/internal/evaluator":  {"crdt", "processor/decode", "processor/outcome", "processor/sheet", "processor/expr", "processor/plan", "log", "processor/internal/column", "processor/internal/view", "processor/record", "internal/recordformat", "processor/rowheader", "keyspace", "processor/input", "processor/times", "processor", "processor/rows", "internal/sinks"},
	"processor/internal/fieldstats": {"crdt", "processor/decode", "processor/internal/evaluator", "processor/internal/view", "processor/outcome", "processor/plan", "log", "internal/strict", "processor/input"},
	"processor/batch":               {"crdt", "processor/record"},
	"processor/operator":            {"crdt", "processor/batch", "processor/internal/evaluator", "processor/plan", "internal/zone", "keyspace", "log", "processor/decode", "processor/internal/fieldstats", "processor/money", "processor/outcome", "processor/record", "internal/schema", "processor/rows", "processor/times"},
	"processor/batcher":             {"processor/record", "processor/times", "crdt", "keyspace", "processor/batch", "processor/decode", "processor/internal/evaluator", "processor/operator", "processor/plan", "log", "processor/inherit", "processor/input", "processor/outcome", "processor/rows", "processor/internal/fieldstats"},
	"processor/relay":               {"crdt", "keyspace", "processor/batch", "processor/internal/evaluator", "processor/rows", "processor/plan", "processor/record", "processor/decode", "processor/times", "crdt/wire"},
	"processor/internal/enginetest": {"processor/plan", "crdt", "log", "processor/batcher", "processor/decode", "processor/internal/evaluator", "processor/sheet", "processor/job", "processor/operator", "internal/schema", "keyspace", "processor/encode", "processor/input", "processor/outcome", "processor/rows"},

	"processor/capture":             {"crdt/wire", "log"},
	"processor/capture/mysql":       {"internal/zone", "processor/capture"},
	"processor/capture/capturetest": {"log", "processor/capture"},
	"processor/capture/postgres":    {"processor/capture"},

	"processor/capture/polled":       {"crdt", "crdt/wire", "processor/capture", "processor/times"},
	"processor/capture/polled/mysql": {"crdt", "processor/capture", "processor/capture/polled"},
	"processor/capture/files":        {"crdt", "internal/objects", "log", "processor/capture", "processor/capture/polled", "processor/decode"},

	"processor/fold":                {"log", "processor/rows", "processor/plan", "crdt", "crdt/wire", "keyspace", "processor/job"},
	"processor/sheet":               {"crdt"},
	"processor/migrate":             {"processor/plan", "processor/sourcemap"},
	"processor/migrate/migratetest": {"processor/job", "processor/migrate"},
	"processor/job":                 {"processor/pattern", "processor/migrate", "processor/sourcemap", "processor/times", "processor/rows", "processor/plan", "processor/expr", "internal/recordformat", "internal/sinks", "internal/schema", "crdt", "keyspace", "internal/zone", "internal/strict"},
	"processor/migrate/retyped":     {"processor/plan", "processor/sqljob"},
	"processor/migrate/retired":     {"crdt", "internal/sinks", "keyspace", "internal/recordformat", "processor/expr", "processor/job", "processor/plan"},
	"processor/decode":              {"internal/recordformat", "processor/decimal", "internal/strict", "processor/times", "internal/schema", "crdt"},
	"processor/times":               {"crdt"},
	"internal/zone":                 {},
	"internal/interval":             {},
	"internal/quoted":               {},
	"processor/pipe":                {"processor/deadletter", "processor/rowheader", "processor/plan", "crdt", "log", "processor", "processor/decode", "processor/job", "processor/sheet", "processor/internal/evaluator", "processor/internal/fieldstats", "internal/recordformat"},
	"processor/bounded":             {"processor/rows/join", "processor/rows/over", "processor/expr", "crdt/wire", "keyspace", "processor/plan", "processor/rows", "processor/times", "processor/fold", "processor/dump", "internal/schema", "crdt", "log", "processor", "processor/job", "processor/decode", "processor/sheet", "internal/strict", "processor/outcome", "processor/batcher", "processor/input", "processor/internal/fieldstats", "processor/internal/evaluator", "processor/relay", "internal/recordformat"},
	"processor/worker":              {"internal/schema", "processor/deadletter", "processor/rowheader", "processor/meter", "internal/loan", "processor/flush", "processor/plan", "processor/decode", "crdt", "keyspace", "crdt/wire", "log", "processor", "processor/job", "processor/pipe", "processor/sheet", "processor/batcher", "processor/internal/evaluator", "processor/internal/fieldstats", "processor/outcome", "processor/input"},
	"processor/emit":                {"processor/rowid", "internal/zone", "processor/expr", "processor/deadletter", "processor/rowheader", "crdt/wire", "processor/rows", "processor/plan", "processor/record", "processor/times", "internal/sinks", "internal/redial", "processor/schemaregistry", "processor/decode", "processor/encode", "internal/schema", "crdt", "keyspace", "log", "processor/job", "internal/recordformat"},

	"internal/schema":          {},
	"processor/schemaregistry": {"internal/secure", "log", "internal/schema"},
	"processor/encode":         {"internal/sinks", "processor/times", "processor/plan", "crdt", "processor/job", "internal/schema", "internal/recordformat", "processor/rows"},
	"processor/dump":           {"log", "processor/decode", "processor/encode", "internal/schema"},

	"processor/emit/files": {"crdt/wire", "processor/encode", "processor/rows", "processor/plan", "internal/sinks", "crdt", "keyspace", "processor/emit", "processor/job", "internal/objects"},

	"processor/remote":      {"processor/rows", "processor/plan", "crdt", "processor", "processor/fold", "processor/job", "processor/sheet", "proto"},
	"processor/conformance": {"proto"},
	"processor/sdk/go":      {"proto"},

	"region":                   {"processor/capture", "region/jobs/capturing", "region/jobs/writing", "internal/secure", "processor/topicscan", "proto/client", "processor/meter", "processor/plan", "internal/objects", "internal/sinks", "crdt", "crdt/table", "failover/election", "keyspace", "log", "proto", "processor/emit", "processor/fold", "processor/job", "region/...", "processor/sql/query", "processor/sql/remote"},
	"region/base/residency":    {"crdt", "internal/sinks", "processor/plan", "proto", "region/base/config"},
	"region/base/config":       {"log", "internal/sinks", "crdt", "internal/strict", "internal/objects", "internal/secure"},
	"region/raft/checkpoint":   {"internal/objects"},
	"internal/objects":         {"internal/redial"},
	"region/shard/foldlog":     {"processor/plan", "crdt", "crdt/wire", "failover/ownedtable", "failover/election", "keyspace", "processor/fold"},
	"region/flow/folding":      {"log", "processor/deadletter", "processor/meter", "processor/plan", "region/base/supervisor", "internal/sinks", "region/base/stall", "crdt", "failover/ownedtable", "failover/election", "processor/emit", "processor/fold", "processor/job", "region/shard/foldlog", "region/shard/catalog", "region/shard", "processor/rows"},
	"region/jobs/sharing":      {"processor/plan", "processor/sourcemap", "internal/sinks", "crdt", "keyspace", "processor/job", "region/shard/catalog", "region/shard"},
	"region/flow/feeding":      {"region/shard/cut", "processor/meter", "processor/rows", "region/base/supervisor", "processor/plan", "crdt", "keyspace", "processor/job", "region/base/backlog", "region/base/backpressure", "region/base/stall", "region/shard/outbox", "region/shard", "processor/relay"},
	"region/base/supervisor":   {},
	"region/flow/repair":       {"processor/plan", "crdt", "crdt/wire", "internal/sinks", "keyspace", "processor/emit", "processor/job", "processor/rows"},
	"region/api/border":        {"proto"},
	"region/api/redact":        {"proto"},
	"region/shard/cut":         {"processor/plan", "crdt", "crdt/wire", "region/shard/catalog"},
	"region/flow/consistency":  {"processor/flush", "region/shard/catalog", "processor/plan", "crdt", "keyspace", "region/base/stall", "region/shard/cut", "region/base/supervisor", "region/shard"},
	"region/base/backlog":      {},
	"region/base/backpressure": {"crdt", "keyspace", "region/base/backlog", "region/base/limit"},
	"region/base/overload":     {},
	"region/base/watchdog":     {"region/base/overload"},
	"region/shard/withheld":    {"crdt/wire", "processor/plan", "region/base/stall", "region/shard"},
	"region/base/stall":        {"crdt", "proto"},
	"region/api/summary":       {"proto", "region/base/stall"},
	"region/api/standby":       {"crdt", "proto", "region/api/summary"},
	"region/wan/autoflip":      {"region/base/overload", "crdt"},
	"region/wan/stepdown":      {"crdt", "keyspace", "region/wan/autoflip", "region/base/stall"},
	"region/api/history":       {"proto", "region/api/summary"},
	"region/base/limit":        {},
	"region/raft/reassignment": {"keyspace", "proto", "region/raft/group", "region/raft/placement", "region/raft/router",
		"region/shard"},
	"region/raft/placement":   {},
	"internal/compression":    {},
	"internal/secure":         {},
	"region/api/access":       {"internal/sinks", "region/api/redact", "region/base/config", "internal/secure", "log"},
	"region/raft/probe":       {"region/base/overload", "region/raft/group/campaign"},
	"region/wan/owner":        {"region/base/overload", "crdt", "failover/ownedtable", "failover/election", "keyspace", "keyspace/table", "proto", "region/raft/group", "region/base/limit", "region/shard/ownedlog", "region/shard/catalog", "region/shard/cataloglog", "region/shard", "region/shard/staging"},
	"region/shard/staging":    {"region/shard"},
	"region/shard/catalog":    {"processor/migrate", "processor/rowid", "processor/plan", "crdt", "crdt/wire", "keyspace", "keyspace/table", "processor/job"},
	"region/shard/cataloglog": {"crdt/wire", "failover/ownedtable", "failover/election", "region/shard/catalog"},
	"region/wan/catalogsync": {"crdt", "failover/ownedtable", "failover/election", "region/raft/group", "region/wan/owner", "region/shard",
		"region/shard/catalog", "region/shard/cataloglog"},
	"region/shard/totals":      {"crdt", "processor/rows"},
	"region/shard/changecache": {"crdt", "keyspace", "processor/plan", "processor/record", "processor/rows"},
	"region/shard": {"processor/batch", "processor/rowid", "processor/times", "region/shard/cut", "processor/rows/join", "processor/rows/over", "processor/inherit", "processor/meter", "region/shard/changecache", "region/shard/totals", "processor/record", "processor/plan", "processor/rows", "crdt", "crdt/table", "crdt/wire", "failover/ownedtable", "failover/election", "keyspace", "keyspace/table", "processor/job",
		"region/shard/foldlog", "region/shard/ownedlog", "region/shard/outbox", "region/shard/catalog", "region/shard/cataloglog",
		"region/shard/tables", "region/shard/members", "region/shard/seals", "region/shard/verdict", "processor/relay"},
	"region/shard/members":     {"crdt", "crdt/wire", "keyspace", "region/shard/catalog"},
	"region/shard/seals":       {"crdt", "crdt/wire", "keyspace", "region/shard/catalog"},
	"region/shard/verdict":     {"crdt", "region/shard/catalog"},
	"region/shard/tables":      {"crdt", "crdt/table", "crdt/wire", "keyspace", "keyspace/table", "region/shard/catalog"},
	"region/shard/outbox":      {"processor/plan", "processor/record", "processor/rows", "internal/sinks", "crdt", "crdt/wire", "failover/election", "keyspace", "processor/job", "region/shard/catalog"},
	"region/shard/ownedlog":    {"crdt", "crdt/wire", "failover/ownedtable", "failover/election", "keyspace", "region/shard/catalog"},
	"region/shard/shardtest":   {},
	"region/raft/replica":      {"processor/meter", "region/base/backpressure", "crdt", "crdt/table", "keyspace", "region/raft/group", "region/base/limit", "region/shard/catalog", "region/shard", "region/shard/tables"},
	"region/raft/router":       {"region/shard/cut", "region/base/overload", "region/base/watchdog", "processor/flush", "crdt", "keyspace", "proto", "region/raft/group", "region/base/limit", "region/raft/replica", "region/shard", "region/shard/tables"},
	"region/wan/peer":          {"processor/inherit", "processor/emit", "region/base/stall", "crdt", "crdt/table", "crdt/wire", "keyspace", "processor/job", "proto", "region/raft/group", "region/base/limit", "region/raft/router", "region/shard/catalog", "region/shard/outbox", "region/shard", "region/shard/staging", "region/shard/tables", "region/shard/members"},
	"region/wan/peer/peertest": {"processor/plan", "crdt", "processor/job", "proto", "region/raft/group", "region/base/limit", "region/wan/peer", "region/raft/replica", "region/shard/catalog", "region/raft/router", "region/shard"},
	"region/api/metrics": {"internal/compression", "crdt", "failover/election", "keyspace", "region/wan/owner", "region/wan/peer", "region/raft/replica", "region/raft/router", "region/shard",
		"region/shard/tables", "region/raft/group", "region/api/demand", "region/wan/liveness"},
	"region/base/trace":    {"crdt", "internal/redial", "log", "processor/outcome"},
	"region/wan/upkeep":    {"processor/plan", "crdt", "crdt/table", "region/wan/peer", "region/shard/outbox", "region/shard/catalog", "region/shard", "region/shard/tables"},
	"region/flow/emission": {"region/shard/cut", "processor/record", "processor/rowid", "processor/meter", "region/shard/catalog", "processor/rows", "region/flow/repair", "region/base/supervisor", "internal/sinks", "processor/plan", "region/base/backlog", "region/base/backpressure", "region/base/stall", "crdt", "failover/election", "keyspace", "processor/emit", "processor/job", "region/shard/outbox", "region/shard"},
	"region/jobs/coordinator": {"region/jobs/backfill", "region/base/overload", "processor/inherit", "internal/sinks", "region/jobs/switching", "internal/strict", "region/jobs/sharing", "processor/plan", "region/base/stall", "crdt", "keyspace", "log", "processor/job", "proto", "region/shard/catalog",
		"region/shard"},
	"processor/inherit":     {"processor/batch", "processor/sourcemap", "crdt", "internal/recordformat", "internal/strict", "keyspace", "processor/decimal", "processor/expr", "processor/plan", "processor/record", "processor/rows"},
	"region/jobs/writing":   {"log", "processor/sqljob/project", "region/shard", "region/shard/catalog"},
	"region/jobs/capturing": {"crdt", "processor/capture", "processor/job", "processor/plan", "proto", "region/base/residency", "region/base/stall", "region/shard", "region/shard/catalog"},
	"region/jobs/backfill":  {"crdt", "keyspace", "processor/inherit", "processor/plan", "region/shard/catalog", "region/jobs/switching", "region/shard"},
	"region/jobs/switching": {"internal/sinks", "processor/plan", "region/shard", "region/jobs/sharing", "crdt", "keyspace", "processor/job", "region/shard/catalog"},
	"region/jobs/workflow": {"region/jobs/autoscale", "processor/plan", "region/jobs/switching", "processor/job", "crdt", "failover/ownedtable", "failover/election", "keyspace", "keyspace/table", "proto", "region/base/config", "region/raft/reassignment",
		"region/jobs/coordinator", "region/raft/group", "region/wan/owner", "region/wan/peer", "region/raft/replica", "region/raft/router", "region/shard/ownedlog",
		"region/shard/catalog", "region/shard/seals", "region/shard", "region/shard/verdict"},
	"region/jobs/progress": {"crdt", "crdt/wire", "keyspace", "processor/apivalue", "proto", "region/jobs/switching", "region/jobs/workflow",
		"region/raft/replica", "region/raft/router", "region/shard", "region/shard/catalog", "region/shard/cut", "region/wan/peer"},
	"region/jobs/lifecycle": {"crdt", "internal/sinks", "internal/strict", "keyspace", "processor/apivalue", "processor/emit", "processor/job",
		"processor/migrate/retired", "processor/plan", "processor/sourcemap", "processor/sqljob", "processor/sqljob/project", "proto", "region/base/config",
		"region/base/residency", "region/jobs/autoscale", "region/jobs/backfill", "region/jobs/coordinator", "region/jobs/progress", "region/jobs/sharing",
		"region/jobs/switching", "region/jobs/workflow", "region/raft/router", "region/shard", "region/shard/catalog", "region/wan/absence"},
	"region/api/service": {"processor/sql", "region/api/ddl", "region/jobs/writing", "internal/schema", "processor/capture", "region/jobs/capturing", "crdt", "crdt/table", "crdt/wire", "failover/election", "failover/ownedtable", "internal/compression", "internal/objects",
		"internal/secure", "internal/sinks", "internal/strict", "keyspace", "keyspace/table", "log", "processor/apivalue", "processor/emit",
		"processor/flush", "processor/job", "processor/meter", "processor/migrate/retired", "processor/plan", "processor/rows", "processor/sourcemap",
		"processor/sqljob", "processor/sqljob/project", "processor/topicscan", "proto", "region/api/access", "region/api/answer", "region/api/border",
		"region/api/history", "region/api/metrics", "region/api/read", "region/api/redact", "region/api/standby", "region/api/summary", "region/base/activity",
		"region/base/config", "region/base/cost", "region/base/limit", "region/base/stall", "region/flow/barrier", "region/flow/consistency",
		"region/flow/emission", "region/flow/repair", "region/jobs/audit", "region/jobs/coordinator", "region/jobs/lifecycle", "region/jobs/progress",
		"region/jobs/sharing", "region/jobs/switching", "region/jobs/workflow", "region/raft/checkpoint", "region/raft/group", "region/raft/placement",
		"region/raft/reassignment", "region/raft/replica", "region/raft/router", "region/shard", "region/shard/catalog", "region/shard/outbox",
		"region/shard/tables", "region/wan/absence", "region/wan/freshness", "region/wan/liveness", "region/wan/logwatch", "region/wan/owner",
		"region/wan/peer", "region/wan/stepdown"},
	"region/api/read": {"processor/rowid", "crdt", "keyspace", "region/api/redact", "processor/apivalue", "processor/decimal", "processor/flush", "processor/job", "processor/plan", "processor/rows",
		"proto", "region/base/config", "region/jobs/coordinator", "region/raft/group", "region/api/answer", "region/shard/catalog", "region/base/limit",
		"region/raft/replica", "region/raft/router", "region/shard", "region/jobs/workflow"},
	"region/api/answer": {"crdt", "keyspace", "processor/apivalue", "processor/plan", "proto", "region/raft/replica", "region/shard", "processor/rows"},

	"region/api/pgwire": {"region/api/dml", "processor/expr", "region/api/ddl", "processor/sqljob/project", "region/base/activity", "crdt", "internal/zone", "processor/sql/...", "region/base/limit", "processor/times"},
	"region/api/dml":    {"crdt", "internal/strict", "processor/sql", "processor/sql/query", "processor/sql/remote", "processor/sql/scalar", "proto"},
	"region/api/ddl": {"region/api/dml", "processor/sqljob/inferred", "internal/strict", "processor/job", "processor/jobview", "processor/plan", "processor/replays", "processor/sourcemap", "processor/sql",
		"processor/sql/dialect", "processor/sql/query", "processor/sql/remote", "processor/sqljob", "processor/sqljob/project", "proto", "proto/client", "region/api/answer"},
	"processor/topicscan": {"crdt", "log", "processor", "processor/bounded", "processor/decode", "processor/job", "processor/plan", "processor/rows"},
	"region/api/httpapi":  {"processor/output", "processor/rowquery", "internal/secure", "proto", "proto/client", "region/api/access", "region/base/limit"},
	"region/base/datadir": {"region/base/config"},
	"region/api/console": {"processor/replays", "processor/sourcemap", "processor/sqljob/project", "region/base/activity", "processor/plan", "internal/strict", "processor/sql/dialect", "crdt", "processor/apivalue", "processor/jobview", "processor/sql", "processor/sql/query", "processor/sql/remote", "processor/job", "processor/sqljob",
		"processor/output", "internal/secure", "proto", "proto/client", "region/api/httpapi", "internal/sinks"},
	"region/node/peering": {"region/wan/liveness", "region/api/answer", "internal/compression", "crdt", "crdt/table", "keyspace", "proto", "region/api/access", "region/base/config", "region/raft/group",
		"region/base/datadir", "region/shard/catalog", "region/api/summary", "region/base/limit", "region/api/metrics", "region/wan/peer", "region/raft/replica",
		"region/raft/router", "region/shard"},
	"region/node/migrate": {"crdt", "keyspace", "processor/migrate/retired", "processor/plan", "region/base/config", "region/raft/group", "region/base/datadir",
		"region/shard/outbox", "region/shard/catalog", "region/raft/replica", "region/shard"},
	"region/node/backup": {"region/node/migrate", "crdt", "internal/objects", "keyspace", "proto", "region/api/access", "region/raft/reassignment", "region/raft/checkpoint", "region/base/config",
		"region/base/datadir", "region/node/peering", "region/raft/router", "region/shard", "region/jobs/workflow"},
	"region/wan/freshness": {"crdt", "region/wan/logwatch"},
	"region/wan/liveness":  {"crdt", "proto"},
	"region/wan/logwatch":  {"crdt", "log", "proto"},
	"region/wan/absence": {"region/wan/autoflip", "processor/plan", "crdt", "internal/sinks", "internal/strict", "keyspace", "processor/job", "region/wan/liveness", "region/wan/logwatch",
		"region/shard/catalog", "region/wan/peer", "region/shard"},
	"region/wan/digest": {"crdt", "processor/rows"},
	"region/api/demand": {},
	"region/jobs/audit": {"processor/inherit", "processor/times", "processor/rows", "crdt", "processor/plan", "keyspace", "proto", "region/wan/digest", "region/shard/catalog",
		"region/wan/peer", "region/raft/replica", "region/raft/router", "region/shard", "region/jobs/workflow"},
	"region/node/integrity": {"crdt", "keyspace", "proto", "region/raft/group", "region/raft/replica", "region/raft/router", "region/shard", "region/wan/upkeep"},
	"region/node/admission": {"crdt", "failover/election", "internal/objects", "keyspace", "proto", "region/raft/reassignment", "region/raft/checkpoint",
		"region/base/config", "region/raft/group", "region/base/datadir", "region/node/peering", "region/raft/placement", "region/raft/replica",
		"region/raft/router", "region/shard", "region/jobs/workflow"},
	"region/node/replicaset": {"keyspace", "region/raft/reassignment", "region/base/config", "region/raft/group", "region/node/admission",
		"region/base/datadir", "region/raft/placement", "region/raft/replica", "region/raft/router"},

	"failover/election":   {"crdt/wire"},
	"failover/ownedtable": {"crdt/table", "crdt/wire", "failover/election"},
	"failover/drill":      {"internal/strict"},
	"failover/workload":   {"failover/drill", "log", "proto", "proto/client"},

	"cmd/watershed": {"cmd/watershed/internal/cli", "cmd/watershed/internal/commands/...", "processor/rowquery", "proto/client", "region"},

	// No family of commands imports another.
	"cmd/watershed/internal/commands/aboutcmd":      {"cmd/watershed/internal/cli", "cmd/watershed/internal/dev", "cmd/watershed/internal/parts", "log", "log/archive", "processor/output", "proto", "region"},
	"cmd/watershed/internal/commands/accesscmd":     {"cmd/watershed/internal/cli", "internal/secure", "processor/output", "region/api/access", "region/base/config"},
	"cmd/watershed/internal/commands/checkpointcmd": {"cmd/watershed/internal/cli", "cmd/watershed/internal/daemon", "processor/output", "proto", "proto/client", "region/node/backup", "region/base/config"},
	"cmd/watershed/internal/commands/deploycmd":     {"processor/migrate/retired", "cmd/watershed/internal/cli", "cmd/watershed/internal/controller", "cmd/watershed/internal/daemon", "cmd/watershed/internal/rollout", "cmd/watershed/internal/setup", "processor/output", "proto", "proto/client", "region/base/config"},
	"cmd/watershed/internal/commands/devcmd":        {"cmd/watershed/internal/cli", "cmd/watershed/internal/daemon", "cmd/watershed/internal/demo", "cmd/watershed/internal/dev", "cmd/watershed/internal/jobfile", "cmd/watershed/internal/parts", "cmd/watershed/internal/player", "cmd/watershed/internal/schemaflags", "cmd/watershed/internal/udf", "failover/drill", "internal/secure", "log", "processor/output", "proto/client", "region/base/config"},
	"cmd/watershed/internal/commands/inspectcmd":    {"cmd/watershed/internal/cli", "log", "processor/jobview", "processor/output", "processor/rowquery", "proto", "proto/client"},
	"cmd/watershed/internal/commands/jobcmd":        {"processor/sourcemap", "cmd/watershed/internal/cli", "cmd/watershed/internal/consume", "cmd/watershed/internal/draft", "cmd/watershed/internal/jobfile", "processor/replays", "cmd/watershed/internal/rowdiff", "cmd/watershed/internal/schemaflags", "crdt", "internal/schema", "internal/strict", "log", "processor/dump", "processor/guarantee", "processor/job", "processor/jobview", "processor/output", "processor/plan", "processor/rowquery", "processor/sqljob", "proto", "proto/client", "processor/sqljob/project"},
	"cmd/watershed/internal/commands/mirrorcmd":     {"cmd/watershed/internal/cli", "cmd/watershed/internal/daemon", "cmd/watershed/internal/parts", "cmd/watershed/internal/regionlog", "crdt", "internal/secure", "log", "log/archive", "processor/job", "proto", "proto/client", "region/api/access", "region/base/config", "processor/plan"},
	"cmd/watershed/internal/commands/nodecmd":       {"cmd/watershed/internal/cli", "cmd/watershed/internal/daemon", "cmd/watershed/internal/parts", "processor/output", "proto", "proto/client", "region", "region/node/backup", "region/base/config"},
	"cmd/watershed/internal/commands/ownercmd":      {"cmd/watershed/internal/cli", "processor/output", "proto", "proto/client"},
	"cmd/watershed/internal/commands/processorcmd":  {"cmd/watershed/internal/cli", "cmd/watershed/internal/udf", "processor/conformance", "processor/output", "processor/remote", "processor/sheet", "proto"},
	"cmd/watershed/internal/commands/querycmd":      {"cmd/watershed/internal/cli", "cmd/watershed/internal/jobfile", "cmd/watershed/internal/sqlshell", "processor/output", "processor/rowquery", "processor/sql/query", "processor/sql/remote", "processor/sqljob", "proto", "proto/client"},
	"cmd/watershed/internal/commands/regioncmd":     {"cmd/watershed/internal/cli", "processor/jobview", "processor/output", "proto", "proto/client"},
	"cmd/watershed/internal/commands/runcmd":        {"processor/capture", "processor/capture/files", "processor/capture/polled", "processor/decode", "processor/plan", "processor/rows", "cmd/watershed/internal/cli", "cmd/watershed/internal/jobfile", "cmd/watershed/internal/schemaflags", "cmd/watershed/internal/udf", "crdt", "internal/strict", "log", "processor", "processor/bounded", "processor/schemaregistry", "processor/encode", "processor/output", "processor/remote", "processor/rowquery", "processor/sheet", "processor/sqljob", "region/base/config", "processor/sqljob/project"},
	"cmd/watershed/internal/commands/tablecmd":      {"cmd/watershed/internal/cli", "cmd/watershed/internal/jobfile", "internal/strict", "processor/jobview", "processor/output", "proto", "proto/client", "processor/sqljob/project"},
	"cmd/watershed/internal/commands/topiccmd":      {"cmd/watershed/internal/cli", "cmd/watershed/internal/consume", "cmd/watershed/internal/dev", "cmd/watershed/internal/regionlog", "cmd/watershed/internal/schemaflags", "internal/schema", "log", "processor/dump", "processor/output", "region/base/config"},

	"cmd/watershed/internal/cli":         {"processor/output", "processor/rowquery", "processor/sqljob", "proto/client", "region/base/config"},
	"cmd/watershed/internal/jobfile":     {"cmd/watershed/internal/cli", "processor/dump", "processor/job", "processor/output", "processor/sql/dialect", "processor/sqljob", "proto/client", "processor/sqljob/project"},
	"cmd/watershed/internal/daemon":      {"cmd/watershed/internal/cli", "cmd/watershed/internal/parts", "internal/secure", "processor/output", "region/base/config"},
	"cmd/watershed/internal/udf":         {"cmd/watershed/internal/cli", "processor/output", "processor/remote", "region/base/config"},
	"cmd/watershed/internal/regionlog":   {"cmd/watershed/internal/parts", "log", "region/base/config"},
	"cmd/watershed/internal/schemaflags": {"processor/sqljob/inferred", "cmd/watershed/internal/cli", "cmd/watershed/internal/consume", "cmd/watershed/internal/parts", "internal/schema", "processor/dump", "processor/job", "region/base/config"},

	"cmd/watershed/internal/demo": {"failover/drill", "failover/workload", "log", "proto", "proto/client", "cmd/watershed/internal/dev",
		"processor/output", "cmd/watershed/internal/player", "jepsen/oracle", "jepsen/versions"},
	"processor/replays":               {"processor/sqljob/inferred", "internal/schema", "processor/sqljob/project", "processor/jobview", "processor/output", "processor/sqljob", "proto", "proto/client"},
	"cmd/watershed/internal/dev":      {"processor/sqljob/inferred", "processor/sql", "cmd/watershed/internal/jobfile", "processor/replays", "proto/client", "processor/sqljob", "processor/dump", "crdt", "log", "processor/job", "proto", "region/base/config", "region/api/access", "region/node/migrate", "internal/secure", "processor/sqljob/project", "processor/plan"},
	"cmd/watershed/internal/setup":    {"crdt", "internal/sinks", "internal/objects", "internal/secure", "internal/strict", "region/api/access", "region/base/config"},
	"cmd/watershed/internal/consume":  {"crdt", "processor/output", "internal/schema", "log", "processor/schemaregistry", "processor/decode"},
	"cmd/watershed/internal/draft":    {"crdt", "internal/strict", "processor/times", "log", "processor/decode", "processor/job", "processor/sql", "processor/money"},
	"cmd/watershed/internal/rowdiff":  {"processor/output", "crdt", "processor/apivalue", "keyspace", "processor/job", "proto", "proto/client"},
	"processor/sqljob":                {"processor/pattern", "internal/schema", "internal/sinks", "crdt", "processor/sql/rewrite", "processor/sql/bind", "processor/sql/logical", "processor/sql/dialect", "processor/sql/transpile", "internal/recordformat", "internal/zone", "processor/sourcemap", "processor/sql", "processor/sql/scalar", "internal/strict", "processor/job", "processor/plan"},
	"processor/sqljob/inferred":       {"internal/schema", "processor/decode", "processor/job", "processor/plan", "processor/sql"},
	"processor/sqljob/project":        {"processor/sqljob/inferred", "processor/sql/rewrite", "internal/strict", "processor/sourcemap", "processor/sql", "processor/sql/dialect", "processor/sql/scalar", "processor/sqljob"},
	"processor/sql/dialect":           {"processor/sql/rewrite", "internal/sinks", "internal/recordformat", "internal/strict", "internal/zone", "processor/sql", "processor/sql/transpile", "processor/sql/scalar"},
	"cmd/watershed/internal/sqlshell": {"crdt", "processor/sql", "processor/sql/query", "internal/strict", "processor/output"},
	"processor/output":                {"crdt", "proto", "processor/apivalue"},
	"cmd/watershed/internal/player":   {"failover/drill", "failover/workload", "log", "proto", "proto/client", "cmd/watershed/internal/dev"},
	"region/jobs/link": {"crdt/wire", "processor/plan", "region/shard/catalog", "crdt", "keyspace", "log", "processor/job", "processor/worker", "proto", "region/raft/group", "region/raft/router",
		"region/shard"},
	"cmd/watershed/internal/rollout": {"processor/job", "proto", "region/base/config", "region/base/residency"},
	"cmd/watershed/internal/parts": {"internal/schema", "processor/capture", "processor/capture/mysql", "processor/capture/postgres", "processor/migrate/retyped", "processor/deadletter", "cmd/watershed/internal/rollout", "proto/client", "processor/plan", "log/archive", "processor", "processor/schemaregistry", "crdt", "log", "processor/emit", "processor/emit/files", "processor/job", "processor/remote", "processor/worker", "region",
		"proto", "region/raft/reassignment", "region/base/config", "region/jobs/coordinator", "region/raft/router", "region/jobs/link", "internal/secure", "internal/objects", "internal/sinks", "region/api/access", "region/node/backup",
		"processor/capture/files", "processor/capture/polled", "processor/capture/polled/mysql"},

	"cmd/watershed-iceberg":                 {"cmd/watershed-iceberg/...", "log"},
	"cmd/watershed-iceberg/internal/commit": {"cmd/watershed-iceberg/internal/source"},
	"cmd/watershed-iceberg/internal/source": {"cmd/watershed-iceberg/internal/place", "internal/objects"},
	"cmd/watershed-iceberg/internal/place":  {"internal/objects"},

	"internal/aggregate":    {},
	"processor/meter":       {"crdt"},
	"region/jobs/autoscale": {"crdt", "proto"},
	"region/base/cost":      {"crdt", "processor/meter", "proto"},
	"region/base/activity":  {"proto"},

	"processor/rowquery": {"processor/output", "internal/strict", "proto", "proto/client"},

	"processor/apivalue":  {"crdt", "processor/plan", "proto"},
	"processor/guarantee": {"internal/sinks", "internal/strict", "keyspace", "processor/plan", "processor/sourcemap"},
	"processor/jobview":   {"processor/guarantee", "crdt", "internal/sinks", "processor/output", "processor/plan", "internal/strict", "keyspace", "proto"},

	"internal/recordformat": {},
	"internal/sinks":        {"internal/recordformat", "internal/schema", "internal/zone"},

	"processor/sql":           {"internal/interval", "internal/strict", "processor/pattern"},
	"processor/sql/pgcatalog": {"crdt", "internal/strict", "processor/sql", "processor/sql/scalar"},
	"processor/sql/query":     {"processor/pattern", "keyspace", "processor/sql/bind", "processor/sql/logical", "proto/subscriber", "processor/frame", "processor/pairing", "processor/plan", "processor/sql/pgcatalog", "crdt", "processor/expr", "internal/strict", "processor/sql", "processor/sql/scalar", "processor/times"},
	"processor/sql/remote":    {"internal/strict", "proto/subscriber", "processor/times", "processor/sql", "crdt", "processor/apivalue", "processor/sql/query", "proto"},
	"processor/sql/scalar":    {"internal/interval", "crdt", "processor/expr", "processor/sql", "internal/strict", "processor/times", "internal/zone"},
	"processor/pattern":       {"crdt"},
	"processor/frame":         {"crdt", "processor/plan"},
	"processor/pairing":       {"processor/plan"},
	"processor/rows":          {"internal/sinks", "processor/times", "crdt/wire", "internal/strict", "processor/record", "crdt", "keyspace", "processor/plan", "processor/expr"},
	"processor/decimal":       {"crdt"},
	"processor/expr":          {"internal/interval", "processor/times", "internal/zone", "crdt", "processor/decimal", "internal/strict"},
	"processor/deadletter":    {"crdt", "internal/sinks", "log", "processor/rowheader"},
	"processor/rowheader":     {"crdt"},
	"processor/rowid":         {"crdt", "processor/plan", "processor/record", "processor/rows"},
	"processor/record":        {"crdt", "crdt/wire", "keyspace"},
	"processor/plan":          {"processor/pattern", "processor/sourcemap", "processor/record", "crdt", "keyspace", "processor/decimal", "processor/expr", "internal/recordformat", "internal/sinks", "internal/schema"},

	"processor/rows/join":              {"processor/rows", "processor/pairing", "processor/record", "processor/plan", "processor/expr", "crdt"},
	"processor/rows/over":              {"keyspace", "processor/pattern", "processor/rows", "processor/frame", "processor/decimal", "processor/record", "processor/plan", "processor/expr", "crdt"},
	"processor/rows/internal/rowstest": {"processor/rows", "processor/rows/join", "processor/rows/over", "processor/record", "processor/plan", "crdt"},

	"processor/sql/rewrite":   {"processor/pattern", "processor/job", "processor/sql", "processor/sql/transpile", "processor/sql/scalar", "internal/strict"},
	"processor/sql/bind":      {"crdt", "processor/pattern", "processor/job", "processor/plan", "processor/sql", "processor/sql/logical", "processor/sql/pgcatalog", "processor/sql/rewrite", "processor/sql/scalar", "internal/strict"},
	"processor/sql/logical":   {"processor/pattern", "processor/sql", "processor/sql/scalar", "internal/strict"},
	"processor/sql/transpile": {"processor/sql", "internal/strict"},

	"processor/sourcemap": {"internal/strict"},
	"processor/schema":    {"internal/schema"},

	"deploy": {},

	"cmd/watershed/internal/controller": {"cmd/watershed/internal/rollout", "internal/secure", "log", "proto", "proto/client", "region/raft/reassignment",
		"region/base/config", "region/raft/router"},

	"region/raft/group":                    {"region/base/overload", "region/raft/group/...", "region/base/limit", "internal/secure"},
	"region/raft/group/campaign":           {},
	"region/raft/group/internal/codec":     {},
	"region/raft/group/internal/store":     {"region/raft/group/internal/codec", "crdt/wire"},
	"region/raft/group/internal/transport": {"region/base/overload", "region/base/watchdog", "region/raft/group/internal/codec", "region/raft/group/internal/store", "internal/secure"},
	"region/raft/group/internal/snapshot":  {"region/raft/group/internal/codec", "region/raft/group/internal/store", "region/raft/group/internal/transport"},

	"jepsen":                 {"jepsen/internal", "jepsen/internal/nemesis", "jepsen/internal/play", "jepsen/internal/sandbox", "jepsen/internal/series", "jepsen/internal/workload"},
	"jepsen/kube":            {"jepsen/child", "jepsen/port"},
	"jepsen/oracle":          {},
	"jepsen/versions":        {},
	"jepsen/fixtures":        {},
	"jepsen/child":           {},
	"jepsen/browser":         {},
	"jepsen/port":            {"jepsen/internal/kernel"},
	"jepsen/internal/kernel": {},
	"jepsen/debezium":        {"jepsen/child", "jepsen/mysql", "jepsen/port", "jepsen/postgres"},
	"jepsen/flink":           {"jepsen/child"},
	"jepsen/kafka":           {"jepsen/child", "jepsen/port"},
	"jepsen/pulsar":          {"internal/secure", "jepsen/child", "jepsen/port"},
	"jepsen/iceberg":         {"jepsen/child", "jepsen/port"},
	"jepsen/mysql":           {"jepsen/child", "jepsen/port"},
	"jepsen/postgres":        {"jepsen/child", "jepsen/port"},
	"jepsen/valkey":          {"jepsen/child", "jepsen/port"},
	"jepsen/oidc":            {"jepsen/child", "jepsen/port"},
	"jepsen/s3":              {"jepsen/child", "jepsen/port"},
	"jepsen/compose": {"crdt", "internal/zone", "log", "processor/bounded", "processor/job", "processor/plan", "processor/rows", "processor/sourcemap", "processor/sql",
		"processor/sql/pgcatalog", "processor/sql/query", "processor/sqljob", "proto", "proto/client", "region/api/ddl"},

	"jepsen/cases": {"jepsen/oracle"},
	"jepsen/e2e":   {"proto", "region/shard", "jepsen/cases", "jepsen/internal", "jepsen/internal/kernel", "jepsen/oracle"},
	// Workloads and faults know nothing of each other: they meet in the journal.
	"jepsen/internal": {"jepsen/internal/kernel", "jepsen/nexmark", "crdt", "crdt/table", "failover/drill", "failover/workload", "internal/objects", "internal/secure", "jepsen/child", "jepsen/oracle",
		"internal/compression", "jepsen/iceberg", "jepsen/port", "jepsen/pulsar", "jepsen/valkey", "jepsen/versions", "processor/sdk/go", "proto", "proto/client"},
	"jepsen/internal/workload": {"jepsen/nexmark", "failover/drill", "jepsen/internal", "jepsen/oracle", "jepsen/versions", "processor/sdk/go", "proto", "proto/client"},
	"jepsen/internal/nemesis":  {"jepsen/internal", "proto", "proto/client"},
	"jepsen/internal/play": {"jepsen/internal/kernel", "jepsen/child", "jepsen/internal", "jepsen/internal/nemesis", "jepsen/internal/workload", "jepsen/kafka", "jepsen/port",
		"jepsen/iceberg", "jepsen/postgres", "jepsen/pulsar", "jepsen/s3", "jepsen/valkey", "log", "proto", "proto/client"},
	"jepsen/internal/simulator/guest": {"processor/capture", "jepsen/internal", "jepsen/internal/kernel", "jepsen/internal/play", "jepsen/internal/sandbox", "jepsen/internal/workload", "jepsen/s3"},
	"jepsen/internal/edits":           {"jepsen/internal", "log"},
	"jepsen/internal/parity":          {"jepsen/flink", "jepsen/internal", "log"},
	"jepsen/internal/sandbox":         {"jepsen/child", "jepsen/s3", "jepsen/internal", "jepsen/internal/kernel", "jepsen/internal/play"},
	"jepsen/internal/series": {"jepsen/child", "jepsen/internal", "jepsen/internal/nemesis", "jepsen/internal/play", "jepsen/internal/sandbox", "jepsen/internal/workload",
		"jepsen/iceberg", "jepsen/kafka", "jepsen/postgres", "jepsen/pulsar", "jepsen/s3", "jepsen/valkey"},

	"examples/api":        {"proto", "proto/client"},
	"examples/processors": {"processor/sdk/go"},
	"jepsen/nexmark":      {},
	"bench/peers":         {"jepsen/nexmark", "jepsen/child", "jepsen/flink"},
	"bench":               {"jepsen/nexmark", "bench/peers", "internal/sinks", "failover/drill", "failover/workload", "crdt", "keyspace", "keyspace/table", "log", "processor", "processor/bounded", "processor/emit", "processor/emit/files", "processor/job", "processor/remote", "processor/sheet", "proto", "proto/client", "region/shard", "jepsen/child", "jepsen/debezium", "jepsen/kafka", "jepsen/mysql", "jepsen/port", "jepsen/postgres", "jepsen/s3", "jepsen/valkey", "processor/batcher", "processor/input", "processor/outcome", "processor/plan", "processor/rows"},
}

// everywhere may be imported by every room: they import nothing themselves.
var everywhere = []string{"internal/written", "internal/poll", "internal/phrases", "internal/special", "internal/locked", "internal/borrowed", "internal/budget", "internal/cache", "internal/income", "internal/beat", "internal/pace", "internal/format", "internal/aggregate", "internal/long", "internal/leftout", "internal/lease", "internal/hang", "internal/clock", "internal/cputime", "internal/durable", "internal/lists", "internal/mutant", "internal/offsets", "internal/prefetch", "internal/stack", "internal/timing", "internal/transaction", "internal/quoted", "internal/sqltype", "internal/captured"}

// longer lists the files that may pass the bound on lines, each with its reason.
var longer = map[string]string{}

const (
	maxFile     = 500
	maxFunction = 70
)

type source struct {
	path string // slash-separated, from the root
	fset *token.FileSet
	file *ast.File
}

func (s source) room() string { return filepath.ToSlash(filepath.Dir(s.path)) }

func (s source) test() bool { return strings.HasSuffix(s.path, "_test.go") }

// sources returns every Go file of the tree that is written by hand. Tests share the syntax trees.
func sources(t *testing.T) []source {
	t.Helper()
	out, err := parseTree()
	if err != nil {
		t.Fatal(err)
	}
	if len(out) < 10 {
		t.Fatalf("found %d Go files: this test looks in the wrong place", len(out))
	}
	return slices.Clone(out)
}

var parseTree = sync.OnceValues(func() ([]source, error) {
	const root = "../.."
	var out []source
	err := filepath.WalkDir(root, func(path string, d fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		if d.IsDir() && strings.ContainsAny(d.Name()[:1], "._") && path != root { // as the go command does
			return filepath.SkipDir
		}
		if d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, ".pb.go") {
			return nil
		}
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, path, nil, parser.ParseComments|parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		rel, err := filepath.Rel(root, path)
		out = append(out, source{filepath.ToSlash(rel), fset, file})
		return err
	})
	return out, err
})

func (s source) imports() []string {
	var out []string
	for _, i := range s.file.Imports {
		path, _ := strconv.Unquote(i.Path.Value)
		out = append(out, path)
	}
	return out
}

func within(room, of string) bool { return room == of || strings.HasPrefix(room, of+"/") }

// rule returns the longest room in `may` that holds the given one.
func rule(room string) (string, []string, bool) {
	for r := room; ; {
		if allowed, ok := may[r]; ok {
			return r, allowed, true
		}
		i := strings.LastIndexByte(r, '/')
		if i < 0 {
			return "", nil, false
		}
		r = r[:i]
	}
}

func TestImportsPointOneWay(t *testing.T) {
	used := map[string]bool{} // room and what it was allowed
	for _, s := range sources(t) {
		if s.room() == "." {
			continue
		}
		room, allowed, ok := rule(s.room())
		if !ok {
			t.Errorf("%s: a room that the house does not know; give it a line in `may`", s.path)
			continue
		}
		for _, path := range s.imports() {
			to, ours := strings.CutPrefix(path, module)
			if !ours || slices.Contains(everywhere, to) {
				continue
			}
			other, _, _ := rule(to)
			i := slices.IndexFunc(allowed, func(a string) bool { return allows(a, other) })
			switch {
			case i >= 0:
				used[room+" "+allowed[i]] = true
			case other != room && !s.test():
				t.Errorf("%s: %s may not import %s", s.path, room, to)
			}
		}
	}
	for room, allowed := range may {
		for _, a := range allowed {
			if !used[room+" "+a] {
				t.Errorf("%s may import %s, and does not: narrow its line in `may`", room, a)
			}
		}
	}
}

// allows reports whether an entry of `may` stands for a room.
func allows(entry, room string) bool {
	if all, ok := strings.CutSuffix(entry, "/..."); ok {
		return within(room, all)
	}
	return entry == room
}

func TestNoPackageHasABannedImport(t *testing.T) {
	pure := []string{"region/shard/cut", "processor/guarantee", "region/api/summary", "region/api/history", "processor/times", "region/wan/digest", "internal/sinks", "processor/sql/scalar", "processor/sql/rewrite", "processor/sql/bind", "processor/sql/logical", "crdt", "crdt/table", "internal/mutant", "processor/job", "processor/sqljob", "processor/decimal", "processor/expr", "processor/plan", "processor/record", "processor/rows", "processor/rows/join", "processor/rows/over", "processor/frame", "processor/pattern", "processor/pairing", "processor/decode", "region/raft/placement", "region/shard", "region/shard/tables", "region/shard/outbox", "region/shard/ownedlog",
		"failover/election", "failover/ownedtable", "cmd/watershed/internal/draft"}
	for _, s := range sources(t) {
		for _, path := range s.imports() {
			if path == "log" || path == "log/slog" {
				t.Errorf("%s imports %q: log through go-hclog", s.path, path)
			}
			clocked := path == "math/rand" || path == "math/rand/v2" || path == "net" || path == module+"internal/durable"
			if clocked && !s.test() && slices.Contains(pure, s.room()) {
				t.Errorf("%s imports %q: the core is pure", s.path, path)
			}
		}
	}
}

// Everything but the wiring and the tools reaches a cluster through log.Cluster.
func TestOnlyWiringAndToolsImportKafka(t *testing.T) {
	allowed := []string{"log/kafka", "log/embedded", "log/mirror", "cmd", "bench", "jepsen", "failover/workload"}
	for _, s := range sources(t) {
		if s.test() || slices.ContainsFunc(allowed, func(room string) bool { return within(s.room(), room) }) {
			continue
		}
		for _, path := range s.imports() {
			if within(path, module+"log/kafka") || within(path, module+"log/mirror") || within(path, module+"log/embedded") ||
				within(path, "github.com/twmb/franz-go") && path != "github.com/twmb/franz-go/pkg/sr" { // the client of schema registries
				t.Errorf("%s imports %s: use log.Cluster", s.path, path)
			}
		}
	}
}

func TestPurePackagesReadNoClock(t *testing.T) {
	pure := []string{"processor/guarantee", "region/api/demand", "region/api/summary", "region/api/history", "region/jobs/switching", "processor/times", "internal/sinks", "processor/sql/scalar", "processor/sql/rewrite", "processor/sql/bind", "processor/sql/logical", "crdt", "crdt/table", "processor",
		"processor/migrate", "processor/migrate/retired", "processor/outcome", "processor/money", "processor/input", "processor/internal/column", "processor/internal/view", "processor/internal/evaluator", "processor/internal/fieldstats", "processor/batch", "processor/operator", "processor/batcher", "processor/relay",
		"processor/job", "processor/sqljob", "processor/decimal", "processor/expr", "processor/plan", "processor/record", "processor/rows", "processor/rows/join", "processor/rows/over", "processor/frame", "processor/pattern", "processor/pairing", "processor/decode", "region/shard/tables", "region/shard/outbox", "region/shard/ownedlog", "failover/election", "failover/ownedtable", "cmd/watershed/internal/draft"}
	for _, s := range sources(t) {
		if s.test() || !slices.Contains(pure, s.room()) {
			continue
		}
		ast.Inspect(s.file, func(n ast.Node) bool {
			sel, ok := n.(*ast.SelectorExpr)
			if !ok {
				return true
			}
			x, ok := sel.X.(*ast.Ident)
			if ok && x.Name == "time" && slices.Contains([]string{"Now", "Since", "Until", "Local"}, sel.Sel.Name) {
				t.Errorf("%s: time.%s in a pure room", s.fset.Position(n.Pos()), sel.Sel.Name)
			}
			if ok && x.Name == "math" && slices.Contains([]string{"Log", "Log2", "Log10", "Exp", "Pow"}, sel.Sel.Name) {
				t.Errorf("%s: math.%s differs between architectures", s.fset.Position(n.Pos()), sel.Sel.Name)
			}
			return true
		})
	}
}

func TestFilesAndFunctionsAreShort(t *testing.T) {
	for _, s := range sources(t) {
		if s.test() {
			continue
		}
		lines := s.fset.Position(s.file.End()).Line
		if lines > maxFile && longer[s.path] == "" {
			t.Errorf("%s has %d lines, %d are allowed without a reason", s.path, lines, maxFile)
		}
		for _, d := range s.file.Decls {
			f, ok := d.(*ast.FuncDecl)
			if !ok {
				continue
			}
			if n := s.fset.Position(f.End()).Line - s.fset.Position(f.Pos()).Line; n > maxFunction {
				t.Errorf("%s: %s has %d lines, %d are allowed", s.fset.Position(f.Pos()), f.Name.Name, n, maxFunction)
			}
		}
	}
}
