package service

import (
	"context"
	"fmt"

	reportv1 "github.com/watershed-db/watershed/proto/watershed/report/v1"
	"github.com/watershed-db/watershed/region/emission"
)

// CheckSinkEpochs fails if a node of this region has found an epoch in a sink that the region does not know of. Success is no proof
// that the region's state is current, since not every sink has a cursor.
func (s *Server) CheckSinkEpochs(ctx context.Context) error {
	report := s.collectOwnRegion(ctx, &reportv1.ReportRequest{Deployment: s.o.Deployment, Status: true})
	for _, node := range report.GetNodes() {
		for _, j := range node.GetStatus().GetJobs() {
			for _, wait := range j.GetWaits() {
				if wait.GetReason() == emission.ReasonNewerEpoch {
					return fmt.Errorf("a sink shows a rescale or a failover that region %s does not know of, so its catalog may be outdated. "+
						"Connect the other region, or run `watershed owner force` if that is lost", s.o.Region)
				}
			}
		}
	}
	return ctx.Err()
}
