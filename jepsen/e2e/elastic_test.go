package e2e

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"testing"
)

// The pods of an autoscaled region go from three to six, back to three and to four, while events come and a table is written. In between
// three are deleted with their replicas, as an autoscaler would do if it were allowed to.
func TestARegionGrowsToSixNodesAndShrinksWithoutLossOrRepeats(t *testing.T) {
	t.Parallel()
	kafka, _ := broker(t, "")
	address := kafka.ListenAddrs()[0]
	s := newStatefulSet(t, east, t.TempDir(), map[string]string{"kafka.example.org:9092": address, "shards: 8": "shards: 6"}, "autoscaling.enabled=true")
	for i := len(s.pods); i < 6; i++ {
		s.pods = append(s.pods, s.newPod(fmt.Sprint("watershed-", i), fmt.Sprint("zone-", i%3)))
	}
	p := s.pods
	s.start(p[:3]...)
	s.must(p[0], "region", "found")
	s.ready(p[:3]...)
	flow := newFlow(t, address, 1)
	file := strings.Replace(killsJob, "SINKS", "{kafka: {topic: rows, form: rows, from: owner}}", 1)
	s.must(p[0], "job", "apply", writeJob(t, file), "--timeout", "60s")
	whole := s.counting()
	flow.goesOn()

	s.start(p[3:]...)
	s.ready(p...)
	s.holdEach(p, 3)
	flow.goesOn()
	whole(p[0])

	for _, x := range p[3:] {
		x.process.Kill()
	}
	s.start(p[3:]...)
	s.ready(p...)
	flow.goesOn()

	s.must(p[0], "table", "drop", "visits")
	whole = s.counting()
	for i := 5; i >= 3; i-- {
		s.must(p[0], "node", "remove", p[i].name, "--wait", "--timeout", settleWithin.String())
		s.waits("was removed", p[i])
		s.stop(p[i])
		flow.goesOn()
	}
	s.holdEach(p[:3], 6)
	s.start(p[3]) // a restart before the scaling down
	s.waits("was removed", p[3])
	s.lose(p[3])
	s.start(p[3])
	s.ready(p[3])
	flow.goesOn()

	whole(p[:4]...)
	(&checkedSink{read: flow.committed, ordered: true}).check(t, "the topic", flow.end(file))
}

// holdEach waits until pods vote on so many shards each.
func (s *statefulSet) holdEach(pods []*pod, shards int) {
	s.t.Helper()
	await(s.t, settleWithin, fmt.Sprint(shards, " replicas on each node"), func() (bool, string) {
		said := s.must(s.pods[0], "topology")
		voters := strings.Join(regexp.MustCompile(`"voters":\[[^\]]*\]`).FindAllString(said, -1), "")
		for _, p := range pods {
			if strings.Count(voters, strconv.Quote(p.name)) != shards {
				return false, said
			}
		}
		return true, ""
	})
}
