package replays

import (
	"context"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/proto/client"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

// Switch switches a job. While the generation lags it waits, and tells how far behind that is.
func Switch(ctx context.Context, c *client.Client, in *watershedv1.SwitchRequest, tell func(line string)) (*watershedv1.SwitchResponse, error) {
	answer, err := c.SwitchJob(ctx, in)
	for told := (time.Time{}); client.Detail(err).GetReason() == "lags" && clock.Sleep(ctx, time.Second); {
		if time.Since(told) >= 10*time.Second {
			tell("waiting: " + client.Detail(err).GetState())
			told = time.Now()
		}
		answer, err = c.SwitchJob(ctx, in)
	}
	return answer, err
}
