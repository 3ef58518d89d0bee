package config

import (
	"fmt"

	"go.yaml.in/yaml/v3"
)

// Drill says how drills reach what lies beside a deployment's API. deploy/drill.yaml describes its fields.
type Drill struct {
	Regions  []DrillRegion `yaml:"regions,omitempty"`
	Commands DrillCommands `yaml:"commands,omitempty"`
}

// DrillRegion is a region's Kafka, with the drill's own login.
type DrillRegion struct {
	Region string `yaml:"region"`
	Kafka  Kafka  `yaml:"kafka"`
}

// DrillCommands are what a shell runs for the steps that act on processes and links.
type DrillCommands struct {
	Kill    string `yaml:"kill,omitempty"`
	Restart string `yaml:"restart,omitempty"`
	Pause   string `yaml:"pause,omitempty"`
	Resume  string `yaml:"resume,omitempty"`
	Cut     string `yaml:"cut,omitempty"`
	Heal    string `yaml:"heal,omitempty"`
	Block   string `yaml:"block,omitempty"`
	Unblock string `yaml:"unblock,omitempty"`
}

// ParseDrill reads the configuration of drills as Parse reads a node's.
func ParseDrill(filename string, src []byte) (Drill, error) {
	root, err := ReadTree(filename, src, "the configuration of drills")
	if err != nil {
		return Drill{}, err
	}
	return DrillFromTree(filename, root)
}

// DrillFromTree is to ParseDrill what FromTree is to Parse.
func DrillFromTree(filename string, root *yaml.Node) (Drill, error) {
	var d Drill
	err := fill(filename, root, &d, func() []problem {
		k := &checker{}
		seen := map[string]bool{}
		for i := range d.Regions {
			r := &d.Regions[i]
			at := fmt.Sprintf("regions[%d]", i)
			or(&r.Kafka.ClientID, "watershed-drill")
			k.name(at+".region", r.Region)
			k.refuse(seen[r.Region], at+".region", "each region once", "repeats %q", r.Region)
			seen[r.Region] = true
			k.kafka(at+".kafka", r.Kafka)
		}
		return k.list
	})
	return d, err
}
