package edits

import (
	"context"
	"fmt"
)

// PlayRescales is Play in a deployment with four shards, for a job that also moves between them. It widens and narrows while its topics are whole.
// Then it widens twice, and is edited in between.
func (d *Deployment) PlayRescales(ctx context.Context, seed int) (Outcome, error) {
	return d.playWith(ctx, seed, func(t *trial, ctx context.Context) error {
		return inOrder(ctx, t.begin, t.endFirstPeriod, t.rescaleTo(4), t.rescaleTo(1), t.awaitRead, t.trim,
			t.rescaleTo(2), t.awaitRead, t.editGlobal, t.rescaleTo(4), t.checkSinks)
	})
}

// rescaleTo returns the step that rescales the job, and checks its rows.
func (t *trial) rescaleTo(parallelism int) func(context.Context) error {
	return func(ctx context.Context) error {
		if err := t.rescale(ctx, parallelism); err != nil {
			return err
		}
		t.traffic(20, 0, allAccounts)
		return t.checkQueries(ctx)
	}
}

// rescale rescales the job while records arrive.
func (t *trial) rescale(ctx context.Context, parallelism int) error {
	t.note("rescale to %d", parallelism)
	err := t.underTraffic(ctx, func() error {
		ctx, cancel := context.WithTimeout(ctx, 2*patience)
		defer cancel()
		_, err := t.command(ctx, "rescale", t.job, "--parallelism", fmt.Sprint(parallelism))
		return err
	})
	if err != nil {
		return err
	}
	return await(ctx, func() error {
		shown, err := t.show(ctx)
		if err == nil && (shown.Parallelism != parallelism || len(shown.Generations) != 1) {
			err = fmt.Errorf("the job has parallelism %d, and the generations %v", shown.Parallelism, shown.Generations)
		}
		return err
	})
}

// editGlobal edits a job without windows, and deletes the replaced generation. With windows that would still serve some.
func (t *trial) editGlobal(ctx context.Context) error {
	if t.serving.window > 0 {
		return nil
	}
	if err := t.edit(ctx); err != nil {
		return err
	}
	return await(ctx, func() error {
		shown, err := t.show(ctx)
		if err == nil && len(shown.Generations) > 1 {
			_, err = t.command(ctx, "delete", shown.Generations[0].Name)
		}
		return err
	})
}
