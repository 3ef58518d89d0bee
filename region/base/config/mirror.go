package config

import (
	"encoding/hex"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/sinks"
)

// Mirror is the configuration of a process that copies topics to one region, or archives its own. ParseMirror fills in the
// defaults that deploy/mirror.yaml names.
type Mirror struct {
	Deployment string   `yaml:"deployment"`
	Region     string   `yaml:"region"`           // that the copies are for
	Kafka      Kafka    `yaml:"kafka,omitempty"`  // of that region
	Pulsar     *Pulsar  `yaml:"pulsar,omitempty"` // instead of Kafka
	Origins    []Origin `yaml:"origins,omitempty"`
	// Relays are regions, besides the origins, whose copies serve while an origin does not answer.
	Relays []Relay `yaml:"relays,omitempty"`
	// Archives are the places where the region's own topics are kept as files.
	Archives []MirrorArchive `yaml:"archives,omitempty"`
	// Topics lists the topics to copy, and Endpoints the nodes to ask which topics jobs read. One of the two is required, unless
	// there are only archives with topics of their own.
	Topics    []string `yaml:"topics,omitempty"`
	Endpoints []string `yaml:"endpoints,omitempty"`
	// Offsets turns on the translation of consumer groups' offsets.
	Offsets *Offsets `yaml:"offsets,omitempty"`
	// Replication of created topics; 0 is the cluster's default.
	Replication int `yaml:"replication,omitempty"`
	// Interval is how long records are gathered for a transaction, Heartbeat how often a copy hears of its origin's end.
	Interval  Duration `yaml:"interval,omitempty"`
	Heartbeat Duration `yaml:"heartbeat,omitempty"`
	HTTP      string   `yaml:"http,omitempty"` // where /metrics and /healthz are served; nowhere where it is empty
	Log       Log      `yaml:"log,omitempty"`
	// TLS is for the pages and the calls to Endpoints, Access for the pages.
	TLS    *Security `yaml:"tls,omitempty"`
	Access *Access   `yaml:"access,omitempty"`
}

// Offsets says for which of the origins' consumer groups a mirror translates offsets. Its lists have names, or prefixes followed by *.
type Offsets struct {
	Interval Duration `yaml:"interval,omitempty"`
	Groups   []string `yaml:"groups,omitempty"` // those that may move; a group in no list is reported
	Except   []string `yaml:"except,omitempty"`
	// Overwrite lists groups that are one application, so their own commits may be replaced even after they were active in two regions.
	Overwrite []string `yaml:"overwrite,omitempty"`
	// Only says that the topics that jobs read are not copied.
	Only bool `yaml:"only,omitempty"`
}

// Origin is a region that topics are copied from.
type Origin struct {
	Region string  `yaml:"region"`
	Kafka  Kafka   `yaml:"kafka,omitempty"`
	Pulsar *Pulsar `yaml:"pulsar,omitempty"`
	// Renewed lists topics that were deleted and recreated there, and whose copies are to continue with the new ones.
	Renewed []RecreatedTopic `yaml:"renewed,omitempty"`
}

// MirrorArchive is an archive that a mirror writes.
type MirrorArchive struct {
	URL string `yaml:"url"` // as Archive.URL
	// Topics replaces the mirror's topics and endpoints.
	Topics []string `yaml:"topics,omitempty"`
	// Interval is how long new records wait before they are archived.
	Interval Duration `yaml:"interval,omitempty"`
	// Microseconds changes the unit of partitions whose files have milliseconds, from their next file on.
	Microseconds bool `yaml:"microseconds,omitempty"`
}

// Relay is a region that holds copies of the origins' topics.
type Relay struct {
	Region string  `yaml:"region"`
	Kafka  Kafka   `yaml:"kafka,omitempty"`
	Pulsar *Pulsar `yaml:"pulsar,omitempty"`
}

// RecreatedTopic is a topic that was recreated, and the id that its cluster gave it then: 32 hexadecimal digits.
type RecreatedTopic struct {
	Topic string `yaml:"topic"`
	ID    string `yaml:"id"`
}

// TopicID returns the id; zero if it is not a valid id.
func (r RecreatedTopic) TopicID() (id [16]byte) {
	if b, err := hex.DecodeString(r.ID); err == nil && len(b) == len(id) {
		copy(id[:], b)
	}
	return id
}

// ParseMirror reads a mirror's configuration file as Parse reads a node's.
func ParseMirror(filename string, src []byte) (Mirror, error) {
	root, err := ReadTree(filename, src, "a mirror's configuration")
	if err != nil {
		return Mirror{}, err
	}
	return MirrorFromTree(filename, root)
}

// MirrorFromTree is to ParseMirror what FromTree is to Parse.
func MirrorFromTree(filename string, root *yaml.Node) (Mirror, error) {
	var m Mirror
	err := fill(filename, root, &m, func() []problem {
		or(&m.Interval, Duration(100*time.Millisecond))
		or(&m.Heartbeat, Duration(3*time.Second))
		or(&m.Log.Level, "info")
		or(&m.Log.Format, "text")
		name := func(k *Kafka, p *Pulsar) {
			if p == nil {
				or(&k.ClientID, "watershed-mirror")
			}
		}
		name(&m.Kafka, m.Pulsar)
		for i := range m.Origins {
			name(&m.Origins[i].Kafka, m.Origins[i].Pulsar)
		}
		for i := range m.Relays {
			name(&m.Relays[i].Kafka, m.Relays[i].Pulsar)
		}
		for i := range m.Archives {
			or(&m.Archives[i].Interval, Duration(5*time.Minute))
		}
		if m.Offsets != nil {
			or(&m.Offsets.Interval, Duration(time.Second))
		}
		return m.problems()
	})
	if err != nil {
		return Mirror{}, err
	}
	return m, nil
}

// maxTopics bounds the topics that a file names.
const maxTopics = 10_000

func (m Mirror) problems() []problem {
	k := &checker{}
	const region = "a region's name: a-z, 0-9 and dashes"
	k.name("deployment", m.Deployment)
	k.refuse(crdt.RegionID(m.Region).Validate() != nil, "region", region, "is %q", m.Region)
	k.cluster("", m.Kafka, m.Pulsar)
	k.refuse(m.Pulsar != nil && len(m.Archives) > 0, "archives", "no archives together with pulsar", "is given, but only Kafka topics can be archived")
	k.refuse(len(m.Origins) == 0 && len(m.Archives) == 0, "origins", "the regions to copy from, or archives", "is empty")
	seen := map[string]bool{m.Region: true}
	other := func(at, name string, kafka Kafka, pulsar *Pulsar) {
		k.refuse(crdt.RegionID(name).Validate() != nil, at+".region", region, "is %q", name)
		k.refuse(seen[name], at+".region", "each region once, and not the region that receives the copies", "repeats %q", name)
		seen[name] = true
		k.cluster(at+".", kafka, pulsar)
	}
	for i, o := range m.Origins {
		at := fmt.Sprintf("origins[%d]", i)
		other(at, o.Region, o.Kafka, o.Pulsar)
		for j, r := range o.Renewed {
			k.topic(fmt.Sprintf("%s.renewed[%d].topic", at, j), r.Topic)
			k.refuse(r.TopicID() == [16]byte{}, fmt.Sprintf("%s.renewed[%d].id", at, j), "32 hexadecimal digits", "is %q", r.ID)
		}
	}
	for i, r := range m.Relays {
		other(fmt.Sprintf("relays[%d]", i), r.Region, r.Kafka, r.Pulsar)
	}
	needed, places := len(m.Origins) > 0, map[string]bool{}
	for i, a := range m.Archives {
		at := fmt.Sprintf("archives[%d].", i)
		k.setting(at+"url", sinks.Location, a.URL)
		place, _, _ := strings.Cut(a.URL, "?")
		k.refuse(places[path.Clean(place)], at+"url", "each location once", "is the same as that of an earlier archive")
		k.topics(at+"topics", a.Topics)
		between(k, at+"interval", a.Interval.D(), 10*time.Millisecond, 24*time.Hour)
		needed, places[path.Clean(place)] = needed || len(a.Topics) == 0, true
	}
	k.refuse(needed && len(m.Topics) == 0 && len(m.Endpoints) == 0, "topics", "topics, or endpoints from which to get the jobs' topics", "is empty")
	k.topics("topics", m.Topics)
	k.addresses("endpoints", m.Endpoints)
	if m.Offsets != nil {
		k.offsets(m)
	}
	between(k, "replication", m.Replication, 0, 100)
	between(k, "interval", m.Interval.D(), time.Millisecond, time.Minute)
	between(k, "heartbeat", m.Heartbeat.D(), 10*time.Millisecond, time.Minute)
	k.optionalAddress("http", m.HTTP)
	k.security(m.TLS, m.Access)
	k.exposure(m.TLS, port{"http", m.HTTP})
	k.log(m.Log)
	return k.list
}

func (k *checker) offsets(m Mirror) {
	k.refuse(len(m.Endpoints) == 0, "offsets", "endpoints too, since only the nodes know how far the sinks are", "is given without endpoints")
	fromKafka := slices.ContainsFunc(m.Origins, func(o Origin) bool { return o.Pulsar == nil })
	k.refuse(m.Pulsar != nil || !fromKafka, "offsets", "a Kafka in this region and in an origin", "is given, but there is nothing to translate")
	between(k, "offsets.interval", m.Offsets.Interval.D(), 50*time.Millisecond, 10*time.Second)
	k.groups("offsets.groups", m.Offsets.Groups)
	k.groups("offsets.except", m.Offsets.Except)
	k.groups("offsets.overwrite", m.Offsets.Overwrite)
}

func (k *checker) groups(path string, patterns []string) {
	for i, p := range patterns {
		malformed := p == "" || strings.Contains(strings.TrimSuffix(p, "*"), "*")
		k.refuse(malformed, fmt.Sprintf("%s[%d]", path, i), "a consumer group's name, or a prefix followed by *", "is %q", p)
	}
}

func (k *checker) topics(path string, names []string) {
	k.refuse(len(names) > maxTopics, path, fmt.Sprintf("at most %d", maxTopics), "has %d entries", len(names))
	for i, name := range names {
		k.topic(fmt.Sprintf("%s[%d]", path, i), name)
	}
}

// topic checks a topic's name, which its copy prefixes with a region's.
func (k *checker) topic(path, name string) {
	const most = 180
	k.refuse(!isName(name, most), path, fmt.Sprintf("a topic's name of at most %d letters, digits, dots, dashes and underscores", most), "is %q", name)
}
