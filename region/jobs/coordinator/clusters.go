package coordinator

import "context"

// Clusters tells of other regions that read the same Kafka cluster as this one.
type Clusters interface {
	// CheckClusters asks the other regions, and fails if one does.
	CheckClusters(ctx context.Context) error
	// SharedClusters describes each region whose records are refused for that reason.
	SharedClusters() []string
}
