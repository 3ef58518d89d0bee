package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/internal/long"
)

func needHelm(t *testing.T) {
	long.Test(t, "it runs helm")
	if _, err := exec.LookPath("helm"); err != nil {
		leftout.Skip(t, "the Helm chart", err)
	}
}

func TestValuesThatCannotWorkAreRefused(t *testing.T) {
	needHelm(t)
	for values, want := range map[string]string{
		"image=x,config.shards=1":                             "config lacks tls",
		"config.tls.mode=require":                             "set image",
		"image=x":                                             "give either config",
		"image=x,config.shards=1,replica=5":                   "replica",
		"image=x,config.tls.mode=require,secrets.tls.ca=text": "--set-file secrets.tokens",
	} {
		said, err := exec.Command("helm", "template", "helm/watershed", "--set", values).CombinedOutput()
		if err == nil || !strings.Contains(string(said), want) {
			t.Errorf("%s: %v: %.300s; want %q", values, err, said, want)
		}
	}
}

const someValues = "image=x,config.region=a,config.tls.mode=require,link.enabled=true"

func helm(t *testing.T, args ...string) string {
	t.Helper()
	said, err := exec.Command("helm", args...).CombinedOutput()
	if err != nil {
		t.Fatalf("helm %s: %v: %s", args, err, said)
	}
	return string(said)
}

func TestValuesAddToTheChartsOwnRules(t *testing.T) {
	needHelm(t)
	made := helm(t, "template", "helm/watershed", "--set", someValues+",serviceMonitor.enabled=true,mirror.config.region=a", "--set-json",
		`affinity={"nodeAffinity": {}, "podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": "rack"}]}}`)
	for text, want := range map[string]int{
		"nodeAffinity: {}": 1, `{"topologyKey":"rack"}`: 1, "topologyKey: kubernetes.io/hostname": 1, "kind: ServiceMonitor": 2, "WATERSHED_CPU_REQUEST": 1, "GOMAXPROCS": 0,
	} {
		if n := strings.Count(made, text); n != want {
			t.Errorf("%q is there %d times; want %d", text, n, want)
		}
	}
}

// publishNotReadyAddresses also keeps pods that are terminating.
func TestOnlyServicesForNodesHaveUnreadyPods(t *testing.T) {
	needHelm(t)
	for object := range strings.SplitSeq(helm(t, "template", "helm/watershed", "--set", someValues), "---\n") {
		forNodes := strings.Contains(object, "name: watershed-nodes\n") || strings.Contains(object, "type: LoadBalancer\n")
		if strings.Contains(object, "publishNotReadyAddresses: true") != forNodes {
			t.Error(object)
		}
	}
}

// Kubernetes removes pods without asking, and six nodes have shards with two of their three replicas on the last three.
func TestTheAutoscalerRemovesNoPod(t *testing.T) {
	needHelm(t)
	made := helm(t, "template", "helm/watershed", "--set", someValues+",autoscaling.enabled=true",
		"--show-only", "templates/autoscaler.yaml", "--show-only", "templates/statefulset.yaml")
	if !regexp.MustCompile(`scaleDown:\s+selectPolicy: Disabled`).MatchString(made) || strings.Contains(made, "\n  replicas:") {
		t.Errorf("the autoscaler or an apply may scale down:\n%s", made)
	}
}

func TestOnlyTargetsWithARegionOutdateThePods(t *testing.T) {
	needHelm(t)
	pods := func(targets string) string {
		made := helm(t, "template", "helm/watershed", "--show-only", "templates/statefulset.yaml", "--set", someValues, "--set-json", "config.targets="+targets)
		_, template, _ := strings.Cut(made, "\n  template:\n")
		return template
	}
	const db, other = `{"name": "db", "dsn": "env:A", "region": "us"}`, `{"name": "other", "dsn": "env:C", "region": "eu"}`
	seen := map[string]string{}
	for _, alike := range [][]string{
		{`{}`, `{"postgres": [{"name": "db", "dsn": "env:A"}]}`},
		{`{"postgres": [` + db + `]}`, `{"postgres": [` + db + `], "files": [{"name": "lake", "url": "/a"}]}`},
		{`{"postgres": [` + db + `, ` + other + `]}`, `{"postgres": [` + other + `, ` + db + `]}`},
		{`{"postgres": [{"name": "db", "dsn": "env:A", "region": "eu"}]}`},
		{`{"postgres": [{"name": "db", "dsn": "env:B", "region": "us"}]}`},
		{`{"postgres": [{"name": "renamed", "dsn": "env:A", "region": "us"}]}`},
		{`{"files": [{"name": "lake", "url": "/a", "region": "us"}]}`},
		{`{"files": [{"name": "lake", "url": "/b", "region": "us"}]}`},
	} {
		template := pods(alike[0])
		if earlier, found := seen[template]; found {
			t.Errorf("a change from %s to %s replaces no pod", earlier, alike[0])
		}
		seen[template] = alike[0]
		for _, targets := range alike[1:] {
			if pods(targets) != template {
				t.Errorf("a change from %s to %s replaces the pods", alike[0], targets)
			}
		}
	}
}

func TestTheManualsValuesGiveAPrivateLoadBalancerWithoutACluster(t *testing.T) {
	needHelm(t)
	_, section, _ := strings.Cut(read(t, "../docs/operations/kubernetes.md"), "### GitOps\n")
	section, _, _ = strings.Cut(section, "\n#")
	_, values, _ := strings.Cut(section, "```yaml\n")
	values, _, _ = strings.Cut(values, "```")
	file := filepath.Join(t.TempDir(), "values.yaml")
	ok(t, os.WriteFile(file, []byte(values), 0o600))
	made := helm(t, "template", "helm/watershed", "--show-only", "templates/link.yaml", "--set", someValues, "--values", file)
	if !strings.Contains(made, `aws-load-balancer-internal: "true"`) || strings.Contains(made, "watershed/warning") {
		t.Errorf("with the values %q:\n%s", values, made)
	}
}

func TestOnlyANewLoadBalancerIsMadePrivate(t *testing.T) {
	needHelm(t)
	c := startControlPlane(t)
	const key = "service.beta.kubernetes.io/aws-load-balancer-internal"
	expect := func(what, made string, private bool) {
		t.Helper()
		if strings.Contains(made, key+`: "true"`) != private || strings.Contains(made, "faces the internet") == private {
			t.Errorf("%s: want private %t, or else a warning:\n%s", what, private, made)
		}
	}
	render := func(flags ...string) string {
		return helm(t, append([]string{"template", "helm/watershed", "--take-ownership", "--show-only", "templates/link.yaml", "--set", someValues}, flags...)...)
	}
	expect("without a cluster", render(), false)
	expect("as init says", render("--set-json", `link.annotations={"`+key+`": "true"}`), true)
	made := render("--dry-run=server")
	expect("a new one", made, true)
	c.kubectl("apply", "--filename", c.write("link.yaml", made))
	expect("its upgrade", render("--dry-run=server"), true)
	c.kubectl("annotate", "service", "watershed-regions", key+"-")
	expect("one of the last release", render("--dry-run=server"), false)
}
