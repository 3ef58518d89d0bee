package coordinator

import (
	"google.golang.org/protobuf/proto"

	regionv1 "github.com/watershed-db/watershed/proto/watershed/region/v1"
)

// partBytes is about how much of an assignment one message holds. The whole grows with jobs times sources, and has every job's file.
const partBytes = 1 << 20

// sendAssignment sends an assignment, in parts if it is large.
func sendAssignment(stream regionv1.CoordinatorService_WorkServer, a *regionv1.Assignment) error {
	from, size := 0, 0
	for i, j := range a.GetJobs() {
		if size >= partBytes {
			if err := stream.Send(&regionv1.Assignment{Jobs: a.Jobs[from:i], More: true}); err != nil {
				return err
			}
			from, size = i, 0
		}
		size += proto.Size(j)
	}
	return stream.Send(&regionv1.Assignment{Revision: a.GetRevision(), LeaseMs: a.GetLeaseMs(), Jobs: a.GetJobs()[from:]})
}
