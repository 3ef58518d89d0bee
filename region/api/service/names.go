package service

import (
	"google.golang.org/grpc"

	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/internal/strict"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// nameJobs puts the names of jobs in place of those of their views, in a request. It comes first, so that grants, audit lines and
// services know one name.
func nameJobs(request any) {
	rename := func(names ...*string) {
		for _, name := range names {
			*name = strict.JobName(*name)
		}
	}
	switch in := request.(type) {
	case interface{ GetSelection() *watershedv1.Selection }:
		if s := in.GetSelection(); s != nil {
			rename(&s.Job)
		}
	case *watershedv1.ListJobsRequest:
		rename(&in.Only)
	case *watershedv1.ShowJobRequest:
		rename(&in.Name)
	case *watershedv1.DeleteJobRequest:
		rename(&in.Name)
	case *watershedv1.SetRateRequest:
		rename(&in.Name)
	case *watershedv1.ReplayRequest:
		rename(&in.Name)
	case *watershedv1.SwitchRequest:
		rename(&in.Name, &in.To)
	case *watershedv1.RescaleRequest:
		rename(&in.Name)
	case *watershedv1.SkipRequest:
		rename(&in.Name)
	case *watershedv1.RepairRequest:
		rename(&in.Name)
	case *watershedv1.AuditRequest:
		rename(&in.Name)
	case *watershedv1.EventsRequest:
		rename(&in.Job)
	case *watershedv1.CostsRequest:
		rename(&in.Job)
	case *watershedv1.OverviewRequest:
		in.Jobs = lists.Map(in.Jobs, strict.JobName)
	}
}

// namingStream calls nameJobs with each request.
type namingStream struct{ grpc.ServerStream }

func (s namingStream) RecvMsg(m any) error {
	err := s.ServerStream.RecvMsg(m)
	nameJobs(m)
	return err
}
