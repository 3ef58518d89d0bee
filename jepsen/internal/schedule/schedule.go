// Package schedule describes one test: a deployment, its load, and the faults that it meets. A schedule comes from a seed or a
// file, and shrinks to the faults that matter.
package schedule

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"time"
)

// Schedule describes one test. Two plays of it differ only in their timing.
type Schedule struct {
	Seed      uint64        `yaml:"seed" json:"seed"` // of the load, and of the choices that steps leave open
	Topology  Topology      `yaml:"topology" json:"topology"`
	Latency   time.Duration `yaml:"latency,omitempty" json:"latency,omitempty"` // between regions, each way
	Flush     time.Duration `yaml:"flush" json:"flush,omitempty"`               // how long records gather in a worker; 0 leaves that to the nodes
	Servers   []string      `yaml:"servers" json:"servers,omitempty"`           // real ones, of Servers
	Workloads []string      `yaml:"workloads" json:"workloads"`                 // by name
	Size      Size          `yaml:"size" json:"size"`                           // of the deployment and its load
	Length    time.Duration `yaml:"length" json:"length"`                       // of the load; it lasts until the last step is mended at least
	Steps     []Step        `yaml:"steps" json:"steps"`                         // in the order of their times

	// Recording names the one that the play continues, if any.
	Recording string `yaml:"recording,omitempty" json:"recording,omitempty"`
	// Forms is DefaultForms if random jobs leave the forms of their sinks to the defaults.
	Forms string `yaml:"forms,omitempty" json:"forms,omitempty"`
	// Timeouts is InitTimeouts, or empty for ones so short that faults of seconds reach them.
	Timeouts string `yaml:"timeouts,omitempty" json:"timeouts,omitempty"`
}

const (
	// DefaultForms is the one value of Schedule.Forms.
	DefaultForms = "default"
	// InitTimeouts are those of a deployment from `watershed init`, and InitShards is its number of shards.
	InitTimeouts, InitShards = "init", 32
)

// The real servers. Without Kafka, each region has the embedded broker. Pulsar is the broker of the first region.
const (
	Kafka    = "kafka"
	Postgres = "postgres"
	S3       = "s3"
	Valkey   = "valkey"
	Pulsar   = "pulsar"
	Iceberg  = "iceberg"
)

// With either of these, each region runs `watershed mirror`.
const (
	Mirror  = "mirror"  // it copies the other regions' events
	Archive = "archive" // it archives its own region's events
)

// Servers lists them all.
var Servers = []string{Kafka, Postgres, S3, Valkey, Pulsar, Iceberg, Mirror, Archive}

// Has reports whether the schedule has one of Servers.
func (s Schedule) Has(server string) bool { return slices.Contains(s.Servers, server) }

// HasCopies reports whether mirrors copy topics between regions.
func (s Schedule) HasCopies() bool { return s.Has(Mirror) && len(s.Topology.Regions()) > 1 }

// RunsMirrors reports whether each region has a mirror, for copies or for an archive.
func (s Schedule) RunsMirrors() bool {
	return s.Has(Archive) || s.HasCopies()
}

// OwnHosts returns those of some servers that belong to no region. Each is a host of that name.
func OwnHosts(servers []string) []string {
	return slices.DeleteFunc(slices.Clone(servers), func(name string) bool {
		return slices.Contains([]string{Kafka, Pulsar, Mirror, Archive}, name)
	})
}

// Size says how large a deployment and its load are.
type Size struct {
	Shards     int `yaml:"shards" json:"shards"`
	Partitions int `yaml:"partitions" json:"partitions"` // of each topic
	Jobs       int `yaml:"jobs" json:"jobs"`             // that the workload "windows" runs
	Sinks      int `yaml:"sinks" json:"sinks"`           // of a random job: a topic, and with 2 a shared folder
	Rate       int `yaml:"rate" json:"rate"`             // records a second, in each topic of each region
	Value      int `yaml:"value" json:"value"`           // bytes of a large value or record
	// Speed is how many times faster than the clock event time runs. Above 1 the nodes also keep short logs, so that seconds
	// of an outage do what days would.
	Speed int `yaml:"speed" json:"speed"`
	// Parallelism is what random jobs start with. 0 leaves that to the nodes.
	Parallelism int `yaml:"parallelism,omitempty" json:"parallelism,omitempty"`
}

// Step is one fault.
type Step struct {
	At    time.Duration `yaml:"at" json:"at"`
	Fault string        `yaml:"fault" json:"fault"`
	// On names the hosts that it hits, and To those on the other side of a network fault.
	On  []string      `yaml:"on,omitempty" json:"on,omitempty"`
	To  []string      `yaml:"to,omitempty" json:"to,omitempty"`
	For time.Duration `yaml:"for,omitempty" json:"for,omitempty"`
	By  string        `yaml:"by,omitempty" json:"by,omitempty"` // how much, in the fault's own unit
	// Beside says that it does not wait for the end of the last step that otherwise meets no other, such as a restore.
	Beside bool `yaml:"beside,omitempty" json:"beside,omitempty"`
}

// Topology is REGIONSxNODES, with w behind it for a witness: 2x3w.
type Topology string

// Topologies are those that seeds choose from.
var Topologies = []Topology{"1x3", "2x1", "2x1w", "3x1", "2x3", "2x3w", "3x3"}

// Witness is the name of the witness region.
const Witness = "arbiter"

var (
	regionNames  = []string{"us-east", "eu-west", "ap-south", "sa-east", "af-south"}
	topologyForm = regexp.MustCompile(`^([1-5]x[1357]|[24]x[1357]w)$`)
)

// Check refuses a topology that can't be run.
func (t Topology) Check() error {
	if !topologyForm.MatchString(string(t)) {
		return fmt.Errorf("topology %.32q is not REGIONSxNODES: take 1 to 5 regions of 1, 3, 5 or 7 nodes, such as 2x3, "+
			"and add w for a witness beside 2 or 4 regions", t)
	}
	return nil
}

// Regions returns the names of the regions that hold data. The first one owns all shards at the start.
func (t Topology) Regions() []string {
	n, _ := strconv.Atoi(string(t[:1]))
	return regionNames[:n:n]
}

// Unused returns the names that regions get when they are added.
func (t Topology) Unused() []string { return regionNames[len(t.Regions()):] }

// Nodes returns how many nodes each region with data has. A witness has one.
func (t Topology) Nodes() int {
	n, _ := strconv.Atoi(string(t[2:3]))
	return n
}

// HasWitness reports whether there is a witness region.
func (t Topology) HasWitness() bool { return len(t) > 3 }

// Voters returns the regions that vote on ownership: those with data, and the witness.
func (t Topology) Voters() []string {
	if t.HasWitness() {
		return append(t.Regions(), Witness)
	}
	return t.Regions()
}

// TakesOver reports whether a lost region is replaced without an operator.
func (t Topology) TakesOver() bool { return len(t.Voters()) > 2 }
