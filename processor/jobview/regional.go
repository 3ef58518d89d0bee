package jobview

import (
	"strings"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Regional says where a job with scope: region runs. It is nil for a global job.
type Regional struct {
	Regions   []string `json:"regions"`   // none: all
	Elsewhere bool     `json:"elsewhere"` // not in the answering region
}

func newRegional(r *watershedv1.Regional) *Regional {
	if r == nil {
		return nil
	}
	return &Regional{Regions: append([]string{}, r.GetRegions()...), Elsewhere: r.GetElsewhere()}
}

// where follows a job's state.
func (r *Regional) where() string {
	switch {
	case r == nil:
		return ""
	case len(r.Regions) == 0:
		return " in each region"
	}
	return " in " + strings.Join(r.Regions, ", ")
}

func (r *Regional) line() string {
	if r.Elsewhere {
		return "it runs only" + r.where() + ", and its records and rows stay there: ask a node there"
	}
	return "it runs" + r.where() + " over that region's own records; these are the answering region's"
}
