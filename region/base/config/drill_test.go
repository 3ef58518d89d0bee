package config

import (
	"os"
	"strings"
	"testing"
)

func TestTheExampleForDrillsParsesAndMistakesHaveTheirPlace(t *testing.T) {
	text, err := os.ReadFile("../../../deploy/drill.yaml")
	if err != nil {
		t.Fatal(err)
	}
	if d, err := ParseDrill("drill.yaml", text); err != nil || d.Regions[1].Kafka.SASL.User != "drill" || d.Commands.Kill == "" {
		t.Errorf("%+v, %v", d, err)
	}
	_, err = ParseDrill("drill.yaml", []byte("regions:\n  - {region: a}\n"))
	if err == nil || !strings.Contains(err.Error(), "drill.yaml:2:5: regions[0] lacks") {
		t.Errorf("a region without brokers: %v", err)
	}
}
