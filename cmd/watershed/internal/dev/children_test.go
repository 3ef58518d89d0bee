package dev

import (
	"context"
	"errors"
	"fmt"
	"io"
	"testing"
	"testing/synctest"
	"time"

	"github.com/watershed-db/watershed/region/node/migrate"
)

func TestAWaitFailsOnlyWhenAConversionStandsStill(t *testing.T) {
	const within, takes = time.Second, 10 * time.Second
	for name, c := range map[string]struct {
		advancesFor, want time.Duration
		fails             bool
	}{"slow": {takes, takes, false}, "stuck": {3 * time.Second, 3*time.Second + within, true}} {
		synctest.Test(t, func(t *testing.T) {
			d, began := &Deployment{options: Options{ReadyWithin: within, Events: io.Discard}}, time.Now()
			await := func(lacks func() error) {
				err := d.await(t.Context(), &process{}, func(context.Context) error {
					if time.Since(began) >= takes {
						return nil
					}
					return lacks()
				})
				if took := time.Since(began); (err != nil) != c.fails || (took-c.want).Abs() > 2*readyEvery {
					t.Errorf("%s: after %s, got %v", name, took, err)
				}
			}
			follower := make(chan struct{})
			go func() {
				defer close(follower)
				await(func() error { return errors.New("no leader for " + time.Since(began).String()) })
			}()
			await(func() error { return fmt.Errorf("%s: %s", migrate.Converting, min(time.Since(began), c.advancesFor)) })
			<-follower
		})
	}
}
