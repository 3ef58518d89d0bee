package config

import "go.yaml.in/yaml/v3"

// ParseLog reads how to reach a region's log: from a node's file, whose other rules it does not check, or from one with only
// kafka or pulsar.
func ParseLog(filename string, src []byte) (Kafka, *Pulsar, error) {
	var log struct {
		Kafka  Kafka   `yaml:"kafka,omitempty"`
		Pulsar *Pulsar `yaml:"pulsar,omitempty"`
	}
	var node Config
	var into any = &log
	var head struct{ Deployment string }
	ofNode := len(src) <= MaxFileBytes && yaml.Unmarshal(src, &head) == nil && head.Deployment != ""
	if ofNode {
		into = &node
	}
	err := parse(filename, src, "a node's configuration, or only its kafka section", into, func() []problem {
		if ofNode {
			log.Kafka = node.Kafka
			log.Pulsar = node.Pulsar
		}
		k := &checker{}
		k.cluster("", log.Kafka, log.Pulsar)
		return k.list
	})
	return log.Kafka, log.Pulsar, err
}
