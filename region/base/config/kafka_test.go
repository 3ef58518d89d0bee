package config

import (
	"strings"
	"testing"
)

func TestInvalidSettingsOfKafkaAreRejectedWithoutShowingAPassword(t *testing.T) {
	good := Kafka{Brokers: []string{"broker:9092"}}
	for want, change := range map[string]func(*Kafka){
		"kafka.brokers is empty":         func(c *Kafka) { c.Brokers = nil },
		`kafka.brokers[0] is "broker"`:   func(c *Kafka) { c.Brokers = []string{"broker"} },
		`kafka.brokers[0] is ":9092"`:    func(c *Kafka) { c.Brokers = []string{":9092"} },
		`kafka.compression is "zip"`:     func(c *Kafka) { c.Compression = "zip" },
		"kafka.write_connections is 3":   func(c *Kafka) { c.WriteConnections = 3 },
		"kafka.tls has one of":           func(c *Kafka) { c.TLS = &TLS{Cert: "c.pem"} },
		`kafka.sasl.mechanism is ""`:     func(c *Kafka) { c.SASL = &SASL{User: "u", Password: "env:X"} },
		"kafka.sasl.user is empty":       func(c *Kafka) { c.SASL = &SASL{Mechanism: "plain", Password: "env:X"} },
		"kafka.sasl.password is not the": func(c *Kafka) { c.SASL = &SASL{Mechanism: "plain", User: "u", Password: "hunter2"} },
	} {
		bad := good
		change(&bad)
		if err := ValidateKafka(bad); err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("got %v, want %q", err, want)
		}
	}
	if err := ValidateKafka(good); err != nil {
		t.Error(err)
	}
}
