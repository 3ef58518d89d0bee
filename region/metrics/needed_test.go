package metrics

import (
	"net/http/httptest"
	"regexp"
	"strconv"
	"testing"

	"github.com/prometheus/client_golang/prometheus"
)

func TestBothPagesSayHowManyNodesAreNeeded(t *testing.T) {
	r := NewRegistries("test")
	r.Now.MustRegister(collector(func(out chan<- prometheus.Metric) {
		shardDisk.tell(out, 500, "0")
		shardDisk.tell(out, 500, "1")
	}))
	for _, url := range []string{"/metrics", "/metrics?old=no"} {
		page := httptest.NewRecorder()
		r.Page().ServeHTTP(page, httptest.NewRequest("GET", url, nil))
		found := regexp.MustCompile(`(?m)^watershed_nodes_needed (.*)$`).FindStringSubmatch(page.Body.String())
		if found == nil {
			t.Fatalf("%s has\n%s", url, page.Body)
		}
		if nodes, err := strconv.ParseFloat(found[1], 64); err != nil || nodes < 1.5 {
			t.Errorf("%s: a node whose shards fill its disk needs %s nodes", url, found[1])
		}
	}
}
