package dev

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"strings"
)

// Endpoints has all addresses of a deployment, as written to DIR/endpoints.json. Lists are in node order. A dead node keeps
// its old pid until it is restarted.
type Endpoints struct {
	Version int                        `json:"version"` // of the file
	Regions map[string]RegionEndpoints `json:"regions"`
}

// RegionEndpoints are the addresses and pids of one region.
type RegionEndpoints struct {
	Kafka []string `json:"kafka"`
	// Pulsar is set if the region has that instead of Kafka.
	Pulsar *Pulsar  `json:"pulsar,omitempty"`
	GRPC   []string `json:"grpc"`
	HTTP   []string `json:"http"`
	SQL    []string `json:"sql"`
	PIDs   []int    `json:"pids"`
}

// endpointsVersion is the version of the endpoints file.
const endpointsVersion = 1

func endpointsFile(dir string) string { return filepath.Join(dir, "endpoints.json") }

// ReadEndpoints reads DIR/endpoints.json.
func ReadEndpoints(dir string) (Endpoints, error) {
	var e Endpoints
	text, err := os.ReadFile(endpointsFile(dir))
	if err == nil {
		err = json.Unmarshal(text, &e)
	}
	if err == nil && e.Version > endpointsVersion {
		err = fmt.Errorf("the endpoints file has version %d, and this build reads up to version %d: upgrade watershed", e.Version, endpointsVersion)
	}
	if err != nil {
		return e, fmt.Errorf("read endpoints: %w", err)
	}
	return e, nil
}

// RegionOf returns the addresses of a region of the deployment in dir. Without a name it takes the first region.
func RegionOf(dir, name string) (RegionEndpoints, error) {
	e, err := ReadEndpoints(dir)
	if err != nil {
		return RegionEndpoints{}, err
	}
	l, err := readLayout(dir)
	if err != nil {
		return RegionEndpoints{}, err
	}
	name = cmp.Or(name, l.Regions[0].Name)
	r, known := e.Regions[name]
	if !known {
		return r, fmt.Errorf("there is no region %s in %s; its regions are %s", name, dir, strings.Join(l.names(), ", "))
	}
	return r, nil
}
