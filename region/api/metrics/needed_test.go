package metrics

import (
	"net/http/httptest"
	"regexp"
	"strconv"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestThePageSaysHowManyNodesAreNeeded(t *testing.T) {
	r := NewRegistries("test")
	r.Node.MustRegister(collector(func(out chan<- prometheus.Metric) {
		shardDisk.tell(out, 500, "0")
		shardDisk.tell(out, 500, "1")
	}))
	page := httptest.NewRecorder()
	r.Page().ServeHTTP(page, httptest.NewRequest("GET", "/metrics", nil))
	found := regexp.MustCompile(`(?m)^watershed_nodes_needed (.*)$`).FindStringSubmatch(page.Body.String())
	if found == nil {
		t.Fatalf("the page has\n%s", page.Body)
	}
	if nodes, err := strconv.ParseFloat(found[1], 64); err != nil || nodes < 1.5 {
		t.Errorf("a node whose shards fill its disk needs %s nodes", found[1])
	}
}
