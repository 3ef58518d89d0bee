package console

import (
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/jobview"
	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestAJobsPageWarnsOnlyIfItNeedsShardsAndDoesNotWiden(t *testing.T) {
	for state, warns := range map[string]bool{"steady": false, "widening": false, "skewed": true, "failed": true} {
		var p jobPage
		p.Job = jobview.NewJob(&watershedv1.Job{Autoscale: &watershedv1.Autoscale{State: state, Reason: "the reason"}})
		p.addNotices(nil)
		warned := len(p.Notices) == 1 && strings.Contains(p.Notices[0].Text, "the reason")
		if lead := p.lead("a"); warned != warns || strings.Contains(lead, "the reason") == warns {
			t.Errorf("%s: the lead is %q, and the notices are %v", state, lead, p.Notices)
		}
	}
}
