package player

import (
	"testing"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Nodes of a deployment with ACLs and without a mirror have no right to the copies.
func TestAForbiddenCopyWarnsAndStopsNoDrill(t *testing.T) {
	for check, stops := range map[string]bool{"mirror": false, "sink": true} {
		region := &watershedv1.RegionReadiness{Region: "eu-west", Obstacles: []*watershedv1.Obstacle{{Check: check, Level: "warning"}}}
		warnings, err := obstacles(&watershedv1.ReadinessResponse{Regions: []*watershedv1.RegionReadiness{region}})
		if (err != nil) != stops || (len(warnings) == 0) != stops {
			t.Errorf("%s: warnings %q, error %v", check, warnings, err)
		}
	}
}
