package e2e

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/leftout"
	"github.com/watershed-db/watershed/jepsen/child"
)

// The chart, and the manual's values for it.
const (
	helmChart     = "../../deploy/helm/watershed"
	exampleValues = "../../deploy/helm/example.yaml"
)

// podSpec is what a kubelet needs of the StatefulSet's template.
type podSpec struct {
	Grace      int `yaml:"terminationGracePeriodSeconds"`
	Containers []struct {
		Args []string
		Env  []struct {
			Name, Value string
			From        struct {
				Field struct {
					Path string `yaml:"fieldPath"`
				} `yaml:"fieldRef"`
			} `yaml:"valueFrom"`
		}
		Ports []struct {
			Name string
			Port string `yaml:"containerPort"`
		}
		Live   podProbe `yaml:"livenessProbe"`
		Ready  podProbe `yaml:"readinessProbe"`
		Mounts []struct {
			Name string
			Path string `yaml:"mountPath"`
		} `yaml:"volumeMounts"`
	}
}

type podProbe struct {
	Get struct{ Path, Port string } `yaml:"httpGet"`
}

// statefulSet runs the pods of the chart as processes. It stands in for the cluster's network and volumes by replacing addresses
// and folders in what the manifests say.
type statefulSet struct {
	t       testing.TB
	spec    podSpec
	config  string            // node.yaml
	outside map[string]string // what stands for addresses outside of the cluster
	volumes map[string]string // folders of the volumes that all pods share, by name
	pods    []*pod
}

// pod is one name of a StatefulSet.
type pod struct {
	name, zone string
	ports      map[string]string // what stands for each port of the pod
	volumes    map[string]string // folders of its own volumes
	process    *child.Process
	output     *child.Tail
}

// newStatefulSet renders the chart with the example's values and some more, for a region whose Secrets are made at the operator's desk.
// No pod runs yet.
func newStatefulSet(t *testing.T, region, desk string, outside map[string]string, values ...string) *statefulSet {
	t.Helper()
	s := &statefulSet{t: t, config: exampleConfig(t, region), outside: outside}
	documents := yaml.NewDecoder(bytes.NewReader(renderStatefulSet(t, values)))
	s.volumes = makeSecrets(t, desk, region)
	for len(s.spec.Containers) == 0 {
		var object struct {
			Spec struct{ Template struct{ Spec podSpec } }
		}
		if err := documents.Decode(&object); err != nil {
			t.Fatal(err)
		}
		s.spec = object.Spec.Template.Spec
	}
	for i := range 4 {
		s.pods = append(s.pods, s.newPod(fmt.Sprintf("watershed-%d", i), fmt.Sprintf("zone-%d", i%3)))
	}
	return s
}

// makeSecrets runs the manual's commands in a folder, and returns what stands for the volumes of the Secrets. A second region gets only a
// certificate.
func makeSecrets(t testing.TB, desk, region string) map[string]string {
	t.Helper()
	_, err := os.Stat(filepath.Join(desk, "tokens.yaml"))
	for _, line := range printed(sections(t, "operations/kubernetes.md")["Install without init"]) {
		if err == nil && !strings.Contains(line, east) {
			continue
		}
		cmd := exec.Command(binary(t), strings.Fields(strings.ReplaceAll(line, east, region))[1:]...)
		cmd.Dir, cmd.Env = desk, environment()
		if said, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v: %s", line, err, said)
		}
	}
	return map[string]string{"tls": filepath.Join(desk, region), "access": desk, "secrets": t.TempDir()}
}

func renderStatefulSet(t *testing.T, values []string) []byte {
	t.Helper()
	if _, err := exec.LookPath("helm"); err != nil {
		leftout.Skip(t, "the Helm chart", err)
	}
	cmd := exec.Command("helm", "template", helmChart, "--values", exampleValues, "--show-only", "templates/statefulset.yaml")
	for _, value := range values {
		cmd.Args = append(cmd.Args, "--set", value)
	}
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	manifests, err := cmd.Output()
	if err != nil {
		t.Fatalf("helm template: %v: %s", err, &stderr)
	}
	return manifests
}

// exampleConfig returns the nodes' file as the example's values spell it, for a region.
func exampleConfig(t testing.TB, region string) string {
	t.Helper()
	values, err := os.ReadFile(exampleValues)
	if err != nil {
		t.Fatal(err)
	}
	_, config, _ := strings.Cut(string(values), "\nconfig:")
	return strings.NewReplacer("\n  region: "+east, "\nregion: "+region, "\n  ", "\n").Replace(config)
}

func (s *statefulSet) newPod(name, zone string) *pod {
	p := &pod{name: name, zone: zone, volumes: map[string]string{"data": s.t.TempDir(), "config": s.t.TempDir()}}
	s.giveAddress(p)
	return p
}

// giveAddress gives a pod other ports.
func (s *statefulSet) giveAddress(p *pod) {
	p.ports = map[string]string{}
	for _, port := range s.spec.Containers[0].Ports {
		p.ports[port.Port] = freeAddress(s.t)
	}
}

var podAddress = regexp.MustCompile(`(watershed-\d\.watershed-nodes|\{node\}\.watershed-nodes|localhost|"):(740\d)`)

// inside returns a text of the manifests as it has to be for a pod's process.
func (s *statefulSet) inside(p *pod, text string) string {
	for name, address := range s.outside {
		text = strings.ReplaceAll(text, name, address)
	}
	text = podAddress.ReplaceAllStringFunc(text, func(address string) string {
		host, port, _ := strings.Cut(address, ":")
		if host == `"` {
			return host + p.ports[port]
		}
		if i := slices.IndexFunc(s.pods, func(o *pod) bool { return o.name != p.name && strings.HasPrefix(host, o.name) }); i >= 0 {
			return s.pods[i].ports[port]
		}
		return p.ports[port]
	})
	for _, m := range s.spec.Containers[0].Mounts {
		if m.Path == "/tmp" { // the machine's own stands for it
			continue
		}
		folder, ok := p.volumes[m.Name]
		if !ok {
			if folder, ok = s.volumes[m.Name]; !ok {
				s.t.Fatalf("nothing stands for the volume %s", m.Name)
			}
		}
		text = strings.ReplaceAll(text, m.Path, folder)
	}
	return text
}

// command returns a command as it runs in a pod's container.
func (s *statefulSet) command(ctx context.Context, p *pod, args []string) *exec.Cmd {
	fields := map[string]string{"metadata.name": p.name, "metadata.labels['topology.kubernetes.io/zone']": p.zone}
	cmd := exec.CommandContext(ctx, binary(s.t), args...)
	cmd.Env = environment()
	for _, e := range s.spec.Containers[0].Env {
		value := s.inside(p, e.Value) + fields[e.From.Field.Path]
		cmd.Env = append(cmd.Env, e.Name+"="+value)
		for i := range args {
			cmd.Args[i+1] = s.inside(p, strings.ReplaceAll(cmd.Args[i+1], "$("+e.Name+")", value))
		}
	}
	return cmd
}

// start starts pods, all at once.
func (s *statefulSet) start(pods ...*pod) {
	s.t.Helper()
	for _, p := range pods {
		if err := os.WriteFile(filepath.Join(p.volumes["config"], "node.yaml"), []byte(s.inside(p, s.config)), 0o600); err != nil {
			s.t.Fatal(err)
		}
		cmd, output := s.command(context.Background(), p, s.spec.Containers[0].Args), new(child.Tail)
		cmd.Stdout, cmd.Stderr = output, output
		process, err := child.Start(cmd)
		if err != nil {
			s.t.Fatal(err)
		}
		p.process, p.output = process, output
		s.t.Cleanup(func() {
			process.Kill()
			if s.t.Failed() {
				s.t.Logf("%s said:\n%s", p.name, output)
			}
		})
	}
	for _, p := range pods {
		s.awaitProbe(p, s.spec.Containers[0].Live, http.StatusOK, "ok")
	}
}

// awaitProbe waits until a probe gets a status and a text. The pod's process must not end meanwhile.
func (s *statefulSet) awaitProbe(p *pod, probe podProbe, status int, text string) {
	s.t.Helper()
	url := ""
	for _, port := range s.spec.Containers[0].Ports {
		if port.Name == probe.Get.Port {
			url = "http://" + p.ports[port.Port] + probe.Get.Path
		}
	}
	await(s.t, settleWithin, fmt.Sprintf("%s of %s to say %d %s", probe.Get.Path, p.name, status, text), func() (bool, string) {
		if p.process.Ended() {
			s.t.Fatalf("%s has ended: %v", p.name, p.process.Err())
		}
		answer, err := (&http.Client{Timeout: 5 * time.Second}).Get(url)
		if err != nil {
			return false, err.Error()
		}
		body, err := io.ReadAll(answer.Body)
		return errors.Join(err, answer.Body.Close()) == nil && answer.StatusCode == status && bytes.Contains(body, []byte(text)), string(body)
	})
}

func (s *statefulSet) ready(pods ...*pod) {
	s.t.Helper()
	for _, p := range pods {
		s.awaitProbe(p, s.spec.Containers[0].Ready, http.StatusOK, "ready")
	}
}

// waits waits until pods are alive and not ready, for a reason.
func (s *statefulSet) waits(why string, pods ...*pod) {
	s.t.Helper()
	for _, p := range pods {
		s.awaitProbe(p, s.spec.Containers[0].Ready, http.StatusServiceUnavailable, why)
		s.awaitProbe(p, s.spec.Containers[0].Live, http.StatusOK, "ok")
	}
}

// logs waits until a pod has logged something.
func (s *statefulSet) logs(p *pod, text string) {
	s.t.Helper()
	await(s.t, settleWithin, p.name+" to log "+text, func() (bool, string) { return strings.Contains(p.output.String(), text), "" })
}

// stop deletes a pod as Kubernetes does.
func (s *statefulSet) stop(p *pod) {
	s.t.Helper()
	if !p.process.Stop(time.Duration(s.spec.Grace)*time.Second) || p.process.Err() != nil {
		s.t.Fatalf("%s has not ended well within the grace period: %v", p.name, p.process.Err())
	}
}

// lose kills pods, and gives them empty volumes.
func (s *statefulSet) lose(pods ...*pod) {
	for _, p := range pods {
		p.process.Kill()
		p.volumes["data"] = s.t.TempDir()
	}
}

// exec runs watershed in a pod. It is safe for concurrent use.
func (s *statefulSet) exec(p *pod, args ...string) result {
	ctx, cancel := context.WithTimeout(context.Background(), commandWithin)
	defer cancel()
	cmd := s.command(ctx, p, args)
	var stdout, stderr bytes.Buffer
	cmd.Stdout, cmd.Stderr = &stdout, &stderr
	_ = cmd.Run() // its status tells
	return result{stdout.Bytes(), stderr.Bytes(), cmd.ProcessState.ExitCode()}
}

// must is exec for a command that is to succeed.
func (s *statefulSet) must(p *pod, args ...string) string {
	s.t.Helper()
	r := s.exec(p, args...)
	if r.status != 0 {
		s.t.Fatalf("%s: watershed %s: status %d: %s", p.name, strings.Join(args, " "), r.status, r.stderr)
	}
	return string(r.stdout)
}

var podCommand = regexp.MustCompile(`(?m)^kubectl exec watershed-0 -- watershed (.*)$`)

// podProcedure returns a function that runs the next `kubectl exec` of a section of the manual. All of them have to be run.
func (s *statefulSet) podProcedure(page, title string) (next func() string) {
	s.t.Helper()
	commands := podCommand.FindAllStringSubmatch(sections(s.t, page)[title], -1)
	s.t.Cleanup(func() {
		if len(commands) > 0 && !s.t.Failed() {
			s.t.Errorf("%s: nobody has run %s", title, commands[0][0])
		}
	})
	return func() string {
		s.t.Helper()
		if len(commands) == 0 {
			s.t.Fatalf("%s has no further command", title)
		}
		args := strings.Fields(commands[0][1])
		commands = commands[1:]
		return s.must(s.pods[0], args...)
	}
}
