package lifecycle

import (
	"cmp"
	"context"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Switch makes another generation serve a job.
func (m *Manager) Switch(ctx context.Context, in *watershedv1.SwitchRequest) (*watershedv1.SwitchResponse, error) {
	if err := m.o.Workflows.Sync(ctx); err != nil {
		return nil, err
	}
	if err := cmp.Or(m.checkBorrowed(ctx, in), m.checkReadersOf(ctx, in)); err != nil {
		return nil, err
	}
	done, err := m.o.Workflows.Switch(ctx, in)
	if err != nil {
		return nil, err
	}
	return &watershedv1.SwitchResponse{
		Lineage: LineageMessage(done.Lineage), AfterMs: done.After, Changed: done.Changed, Correction: done.Correction, Warnings: done.Warnings,
		Missing: m.o.Workflows.AwaitLineage(ctx, done.Lineage), ByOffset: done.ByOffset,
	}, nil
}
