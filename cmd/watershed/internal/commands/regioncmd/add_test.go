package regioncmd

import (
	"context"
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestRegionAddSucceedsSilentlyOnlyIfTheAdditionIsDurable(t *testing.T) {
	const risk = "the addition of ap is not durable yet: it is not confirmed by eu"
	for name, x := range map[string]struct {
		unconfirmed        int // calls
		wait, warns, fails bool
	}{
		"confirmed":       {},
		"not confirmed":   {unconfirmed: 1, warns: true},
		"confirmed later": {unconfirmed: 3, wait: true},
		"never confirmed": {unconfirmed: 1000, wait: true, fails: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
			defer cancel()
			made := 0
			add := func(context.Context, string) ([]string, error) {
				if made++; made <= x.unconfirmed {
					return []string{"eu"}, nil
				}
				return nil, nil
			}
			var said strings.Builder
			cmd := newRegionAdd()
			cmd.SetErr(&said)
			err := addRegion(ctx, cmd, add, "ap", x.wait)
			if strings.Contains(said.String(), risk) != x.warns || strings.Contains(fmt.Sprint(err), risk) != x.fails {
				t.Errorf("%s: printed %q, and returned %v", name, said.String(), err)
			}
			if silent, durable := err == nil && said.Len() == 0, made > x.unconfirmed; silent != durable {
				t.Errorf("%s: silent is %t after %d calls", name, silent, made)
			}
		})
	}
}
