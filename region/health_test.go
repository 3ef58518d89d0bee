package region

import (
	"context"
	"fmt"
	"net/http"
	"testing"

	healthv1 "google.golang.org/grpc/health/grpc_health_v1"
)

// TestHealthIsReadiness: gRPC and the page say the same of a node, with a majority of its region and without.
func TestHealthIsReadiness(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 3, 2)
	client := healthv1.NewHealthClient(c.conn(0))
	is := func(page int, health healthv1.HealthCheckResponse_ServingStatus) {
		t.Helper()
		for path, service := range map[string]string{"/readyz": "", "/freshz": "fresh"} {
			until(t, health.String(), func(ctx context.Context) error {
				answer, err := http.Get("http://" + c.nodes[0].node.HTTP() + path)
				if err != nil {
					return err
				}
				answer.Body.Close()
				said, err := client.Check(ctx, &healthv1.HealthCheckRequest{Service: service})
				if err == nil && (answer.StatusCode != page || said.GetStatus() != health) {
					err = fmt.Errorf("%s answers %d, gRPC %v", path, answer.StatusCode, said.GetStatus())
				}
				return err
			})
		}
	}
	is(http.StatusOK, healthv1.HealthCheckResponse_SERVING)
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
	watch, err := client.Watch(ctx, &healthv1.HealthCheckRequest{})
	if err != nil {
		t.Fatal(err)
	}
	told := func(want healthv1.HealthCheckResponse_ServingStatus) {
		t.Helper()
		for { // leaders may change meanwhile, so that it says more than that
			said, err := watch.Recv()
			if err != nil {
				t.Fatalf("the watch never says %v: %v", want, err)
			}
			if said.GetStatus() == want {
				return
			}
		}
	}
	told(healthv1.HealthCheckResponse_SERVING)
	c.stop(1)
	c.stop(2)
	is(http.StatusServiceUnavailable, healthv1.HealthCheckResponse_NOT_SERVING)
	told(healthv1.HealthCheckResponse_NOT_SERVING)
}
