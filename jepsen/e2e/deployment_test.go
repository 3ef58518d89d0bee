package e2e

import (
	"fmt"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

const (
	// readyWithin is for a whole deployment to come up, on a machine that does other things too.
	readyWithin = 3 * time.Minute
	// stopWithin is for one to end: longer than dev itself waits before it kills.
	stopWithin = time.Minute
	// settleWithin is for a deployment to get over a fault.
	settleWithin = 3 * time.Minute
)

// endpoints are the addresses of a deployment, as `watershed dev` writes them to endpoints.json.
type endpoints struct {
	Regions map[string]regionEndpoints `json:"regions"`
}

type regionEndpoints struct {
	Kafka []string `json:"kafka"`
	GRPC  []string `json:"grpc"`
	HTTP  []string `json:"http"`
	SQL   []string `json:"sql"`  // only of dev
	PIDs  []int    `json:"pids"` // only of dev
}

// deployment talks to nodes that run, whatever has started them.
type deployment struct {
	t testing.TB
	endpoints
}

func nodeName(region string, node int) string { return fmt.Sprintf("%s-%d", region, node+1) }

// httpOK reports whether a page answers with 200.
func httpOK(url string) (bool, string) {
	client := http.Client{Timeout: 5 * time.Second}
	answer, err := client.Get(url)
	if err != nil {
		return false, err.Error()
	}
	defer answer.Body.Close()
	return answer.StatusCode == http.StatusOK, answer.Status
}

// regions lists the names of the regions that hold data, sorted.
func (d *deployment) regions() []string {
	var names []string
	for name, r := range d.Regions {
		if len(r.Kafka) > 0 { // a witness has none
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}

// endpoint returns flags that reach a region by any of its nodes.
func (d *deployment) endpoint(region string) []string {
	var flags []string
	for _, address := range d.Regions[region].GRPC {
		flags = append(flags, "--endpoint", address)
	}
	return flags
}

// apply applies job files in a region.
func (d *deployment) apply(region string, jobs ...string) {
	d.t.Helper()
	for _, job := range jobs {
		must(d.t, append([]string{"job", "apply", job, "--timeout", "60s"}, d.endpoint(region)...)...)
	}
}

// lastLines returns the whole lines of a file's last n bytes.
func lastLines(name string, n int) string {
	text, err := os.ReadFile(name)
	if err != nil {
		return err.Error()
	}
	if over := len(text) - n; over > 0 {
		text = text[over:]
		_, rest, _ := strings.Cut(string(text), "\n")
		return rest
	}
	return string(text)
}
