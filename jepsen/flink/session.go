package flink

import (
	_ "embed"
	"encoding/json"
	"errors"
	"os/exec"
	"testing"

	"github.com/watershed-db/watershed/jepsen/child"
)

//go:embed Session.java
var sessionJava []byte

// Request asks about a query.
type Request struct {
	Query  string
	Before string `json:",omitempty"` // a statement that runs first, such as CREATE TABLE
	Zone   string `json:",omitempty"` // of the session; UTC if empty
	Run    bool   `json:",omitempty"` // else it is only checked
	Stream string `json:",omitempty"` // a name under which later queries read its rows, with the event time ts
}

// Answer is what Flink makes of a query.
type Answer struct {
	Types []string    `json:",omitempty"`
	Rows  [][]*string `json:",omitempty"` // as Java prints their values
	Error string      `json:",omitempty"`
}

// Serve starts a JVM that ends with the test, and returns the function that asks it.
func Serve(t testing.TB) func(Request) Answer {
	dir, err := Fetch(t.Context(), "Session", sessionJava)
	if err != nil {
		t.Fatal(err)
	}
	var log child.Tail
	cmd := exec.Command("java", "-Xmx1g", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", "-Djava.io.tmpdir="+t.TempDir(),
		"-Dfile.encoding=UTF-8", "-Duser.timezone=UTC", "-Duser.language=en", "-Duser.country=US",
		"--add-opens=java.base/java.util=ALL-UNNAMED", "-cp", dir+":"+dir+"/jars/*", "Session")
	cmd.Stderr = &log
	in, inErr := cmd.StdinPipe()
	out, outErr := cmd.StdoutPipe()
	jvm, err := child.Start(cmd)
	if err := errors.Join(inErr, outErr, err); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(jvm.Kill)
	answers := json.NewDecoder(out)
	return func(r Request) (a Answer) {
		if err := errors.Join(json.NewEncoder(in).Encode(r), answers.Decode(&a)); err != nil {
			t.Fatalf("ask Flink: %v: %s", err, &log)
		}
		return a
	}
}
