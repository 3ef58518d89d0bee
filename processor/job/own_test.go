package job

import (
	"fmt"
	"math"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/processor/plan"
)

func TestEachSourcesEventsExpireAsInAJobOfTheirOwn(t *testing.T) {
	const source = "{topic: t, format: json, time: ts, key: [k]%s}"
	load := func(ttl string, own ...string) *plan.Plan {
		var sources []string
		for _, option := range own {
			sources = append(sources, fmt.Sprintf(source, option+", select: {n: n}"))
		}
		p, err := LoadJob("j", fmt.Appendf(nil, "{name: j, ttl: %s, window: {global: true}, sources: [%s]}", ttl, strings.Join(sources, ", ")))
		if err != nil {
			t.Fatal(err)
		}
		return p
	}
	shared := load("1m", "", ", ttl: 7m", ", ttl: 100s", ", ttl: forever")
	if forever, finite := shared.LongestTTL(), load("1m", "", ", ttl: 7m").LongestTTL(); forever != math.MaxInt64 || finite != 420_000 {
		t.Errorf("the longest ttls are %d and %d", forever, finite)
	}
	random := rand.New(rand.NewPCG(1, 2))
	for i, ttl := range []string{"1m", "7m", "100s"} {
		alone := load(ttl, "", "")
		for range 10_000 {
			event, now := random.Int64N(600_000), random.Int64N(1_200_000)
			expired := func(p *plan.Plan, input int) bool {
				return p.ExpiryOfEvent(&p.Sources()[input], event) <= p.HorizonOfAge(now)
			}
			if expired(shared, i) != expired(alone, 0) || expired(shared, 3) {
				t.Fatalf("with a ttl of %s, an event of %d has expired at %d: %t, and in a job of its own %t", ttl, event, now, expired(shared, i), expired(alone, 0))
			}
		}
	}
}

func TestASourceCannotHaveAnOptionThatItsStageWouldMixUp(t *testing.T) {
	const counts = "{topic: t, format: json, time: ts, key: [k], aggregates: {%s: count()}, %s}"
	one := func(option string) string { return "sources: [" + fmt.Sprintf(counts, "n", option) + "]" }
	for body, want := range map[string]string{
		"window: {global: true}, " + one("ttl: 1h"):                               "but the job has no ttl",
		"ttl: 2h, window: {global: true}, " + one("ttl: 1h"):                      "at least 2h",
		"window: {hopping: 1h, every: 1m}, " + one("start: 2026-01-01T00:00:00Z"): "its first windows would be incomplete",
		"window: {hopping: 1h, every: 1m}, " + one("first_event: latest"):         "first_event is \"latest\"",
		"ttl: 1h, stages: {a: {window: {tumbling: 1h}, " + one("ttl: forever") + "}}, window: {global: true}, sources: [{stage: a, key: [k], aggregates: {m: sum(n)}}]": "are in windows",
		"ttl: 1h, window: {global: true}, sources: [" + fmt.Sprintf(counts, "n", "ttl: 2h") + ", " + fmt.Sprintf(counts, "m", "ttl: 1h") + "]":                          "different ttls",
	} {
		if _, err := LoadJob("j", []byte("{name: j, "+body+"}")); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", body, err, want)
		}
	}
}
