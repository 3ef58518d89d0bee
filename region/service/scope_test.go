package service

import (
	"fmt"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/format"
	"github.com/watershed-db/watershed/processor/plan"
)

func TestARegionalJobIsRefusedWhileARegionHasAnOlderFormat(t *testing.T) {
	err := jobService{}.checkScope(&plan.Plan{Scope: plan.Scope{Regional: true}}, format.Scopes-1, nil)
	if !strings.Contains(fmt.Sprint(err), "run watershed upgrade") {
		t.Errorf("got %v", err)
	}
}
