package job

import "go.yaml.in/yaml/v3"

// KafkaKind is the Kind of a KafkaSink, and the name of the outlet that all of them share.
const KafkaKind = "kafka"

// KafkaSink is a topic in the Kafka cluster of the region that sends.
type KafkaSink struct {
	Topic string
}

// Kind implements Sink.
func (KafkaSink) Kind() string { return KafkaKind }

// Target implements Sink.
func (s KafkaSink) Target() string { return s.Topic }

// Topics returns the topics of the Kafka sinks, in the order of the file.
func (e Emit) Topics() (topics []string) {
	for _, s := range e.SinksOf(KafkaKind) {
		topics = append(topics, s.Target())
	}
	return topics
}

func (p *parser) kafkaSink(n *yaml.Node, what string) Sink {
	m := p.Fields(n, what, "topic")
	if topic, ok := p.Need(n, m, what, "topic", "a topic"); ok {
		if s, ok := p.topic(topic, what+".topic"); ok {
			return KafkaSink{Topic: s}
		}
	}
	return nil
}
