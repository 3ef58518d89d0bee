package flink

import (
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"strconv"

	"github.com/watershed-db/watershed/jepsen/child"
)

//go:embed Cluster.java
var clusterJava []byte

// Cluster is one JVM that runs many streaming scripts at once, each with a parallelism of 1. It is not safe for concurrent use.
type Cluster struct {
	jvm      *child.Process
	requests *json.Encoder
	answers  *json.Decoder
	log      child.Tail
}

// Progress says how far the scripts of a Cluster are.
type Progress struct {
	Consumed map[string]int    // the number of records that were fetched, by Kafka topic
	Failures map[string]string // why a job has ended, by its name
}

type clusterRequest struct {
	Name   string `json:",omitempty"`
	Script string `json:",omitempty"` // without one, the request asks for the Progress
}

type clusterAnswer struct {
	Progress
	Error string
}

// StartCluster starts a cluster with room for a number of scripts. It keeps its files in tempDir.
func StartCluster(ctx context.Context, tempDir string, scripts int) (*Cluster, error) {
	dir, err := Fetch(ctx, "Cluster", clusterJava)
	if err != nil {
		return nil, err
	}
	c := &Cluster{}
	cmd := exec.CommandContext(ctx, "java", "-Xms1g", "-Xmx3g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-XX:ReservedCodeCacheSize=256m",
		"-Djava.io.tmpdir="+tempDir, "-Dfile.encoding=UTF-8", "-Duser.timezone=UTC",
		"--add-opens=java.base/java.util=ALL-UNNAMED", "--add-opens=java.base/java.lang=ALL-UNNAMED",
		"-cp", dir+":"+dir+"/jars/*", "Cluster", strconv.Itoa(scripts))
	cmd.Stderr = &c.log
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	if err := errors.Join(inErr, outErr); err != nil {
		return nil, err
	}
	c.requests, c.answers = json.NewEncoder(in), json.NewDecoder(out)
	c.jvm, err = child.Start(cmd)
	if err != nil {
		return nil, fmt.Errorf("start Flink: %w", err)
	}
	return c, nil
}

// Submit starts a script as a job of that name. Each statement ends with a semicolon and a newline, and one of them is an INSERT.
func (c *Cluster) Submit(name, script string) error {
	_, err := c.ask(clusterRequest{Name: name, Script: script})
	return err
}

// Progress returns how far the scripts are.
func (c *Cluster) Progress() (Progress, error) {
	return c.ask(clusterRequest{})
}

// Close ends the JVM and all its jobs.
func (c *Cluster) Close() {
	c.jvm.Kill()
}

func (c *Cluster) ask(request clusterRequest) (Progress, error) {
	var answer clusterAnswer
	if err := errors.Join(c.requests.Encode(request), c.answers.Decode(&answer)); err != nil {
		return Progress{}, fmt.Errorf("ask Flink: %w: %s", err, &c.log)
	}
	if answer.Error != "" {
		return Progress{}, errors.New(answer.Error)
	}
	return answer.Progress, nil
}
