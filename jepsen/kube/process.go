package kube

import (
	"bytes"
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/watershed-db/watershed/internal/clock"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/jepsen/child"
)

type state int

const (
	unready state = iota
	ready
	gone
)

// process is the one container of a pod.
type process struct {
	kubelet *Kubelet
	pod
	container
	state  state             // written under the kubelet's lock, by run alone
	mounts *strings.Replacer // of paths by folders, and of the API server's name
}

// run lasts as long as the pod. A process that ends by itself, or outlasts its grace period, fails the test.
func (p *process) run() {
	t := p.kubelet.t
	said := new(child.Tail)
	err := p.live(said)
	if err != nil && t.Context().Err() == nil {
		t.Errorf("%s: %v", p.path(), err)
	}
	if t.Failed() {
		t.Logf("%s said:\n%s", p.path(), said)
	}
}

func (p *process) live(said *child.Tail) error {
	k := p.kubelet
	cmd, err := p.command()
	if err != nil {
		return err
	}
	cmd.Stdout, cmd.Stderr = said, said
	running, err := child.Start(cmd)
	if err != nil {
		return err
	}
	defer running.Kill()
	if err := p.follow(running); err != nil {
		return err
	}
	k.setState(p, unready)
	preStop := p.Lifecycle.PreStop.Sleep.Seconds
	clock.Sleep(k.t.Context(), seconds(preStop))
	if !running.Stop(seconds(p.Spec.TerminationGracePeriodSeconds-preStop)) || running.Err() != nil {
		return fmt.Errorf("it has not ended well within its grace period: %v", running.Err())
	}
	k.setState(p, gone)
	return k.call(http.MethodDelete, p.path(), fmt.Sprintf(`{"gracePeriodSeconds": 0, "preconditions": {"uid": %q}}`, p.Metadata.UID), nil)
}

// follow keeps the pod's files and its status current, until it is deleted.
func (p *process) follow(running *child.Process) error {
	ctx := p.kubelet.t.Context()
	wanted := func(now pod) bool { return now.Metadata.UID == p.Metadata.UID && now.Metadata.DeletionTimestamp == "" }
	patience := seconds(p.ReadinessProbe.PeriodSeconds * p.ReadinessProbe.FailureThreshold)
	var failures time.Duration
	err := p.report(unready)
	for err == nil && slices.ContainsFunc(p.kubelet.latest().pods.Items, wanted) {
		if running.Ended() {
			return fmt.Errorf("it has ended: %v", running.Err())
		}
		failures += lookEvery
		if p.probe() {
			failures = 0
		}
		if p.state == unready && failures == 0 {
			err = p.report(ready)
		} else if p.state == ready && failures > patience {
			err = p.report(unready)
		}
		clock.Sleep(ctx, lookEvery)
		err = errors.Join(err, p.project(), ctx.Err())
	}
	return err
}

func seconds(n int) time.Duration { return time.Duration(n) * time.Second }

func (p *process) path() string {
	return "/api/v1/namespaces/" + p.Metadata.Namespace + "/pods/" + p.Metadata.Name
}

func (p *process) address() string { return p.kubelet.Address(p.Metadata.Namespace, p.Metadata.Name) }

func (p *process) report(s state) error {
	p.kubelet.setState(p, s)
	status := map[state]string{ready: "True", unready: "False"}[s]
	return p.kubelet.call(http.MethodPatch, p.path()+"/status", fmt.Sprintf(
		`{"status": {"phase": "Running", "podIP": %q, "conditions": [{"type": "Ready", "status": %q, "lastTransitionTime": %q}]}}`,
		p.address(), status, time.Now().Format(time.RFC3339)), nil)
}

var prober = http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}

func (p *process) probe() bool {
	if name := p.ReadinessProbe.TCPSocket.Port; name != "" {
		conn, err := net.Dial("tcp", p.address()+p.port(name))
		return err == nil && conn.Close() == nil
	}
	get := p.ReadinessProbe.HTTPGet
	answer, err := prober.Get("http://" + p.address() + p.port(get.Port) + get.Path)
	return err == nil && answer.Body.Close() == nil && answer.StatusCode == http.StatusOK
}

// command prepares the pod's folders and its script in Programs, and returns what the container runs.
func (p *process) command() (*exec.Cmd, error) {
	mounts := []string{"https://kubernetes.default.svc", p.kubelet.url}
	for _, m := range p.VolumeMounts {
		if m.MountPath != "/tmp" { // the test's own folders are there
			mounts = append(mounts, m.MountPath, p.folder(m.Name))
		}
	}
	p.mounts = strings.NewReplacer(mounts...)

	fields := map[string]string{"metadata.name": p.Metadata.Name, "requests.cpu": p.Resources.Requests.CPU}
	for name, value := range p.Metadata.Labels {
		fields["metadata.labels['"+name+"']"] = value
	}
	cmd := exec.Command(p.kubelet.binary)
	cmd.Env = []string{"AWS_EC2_METADATA_DISABLED=true"}
	script := "#!/bin/sh\n"
	var references []string
	for _, e := range p.Env {
		value := p.inside(e.Value) + fields[e.ValueFrom.FieldRef.FieldPath+e.ValueFrom.ResourceFieldRef.Resource]
		cmd.Env = append(cmd.Env, e.Name+"="+value)
		references = append(references, "$("+e.Name+")", value)
		script += fmt.Sprintf("export %s=%q\n", e.Name, value)
	}
	for _, arg := range p.Args {
		cmd.Args = append(cmd.Args, strings.NewReplacer(references...).Replace(p.inside(arg)))
	}
	script += fmt.Sprintf("exec %q \"$@\"\n", p.kubelet.binary)
	return cmd, errors.Join(p.project(), p.projectAccount(), replace(filepath.Join(p.kubelet.Programs(), p.Metadata.Namespace, p.Metadata.Name), []byte(script)))
}

// folder returns what stands for a volume. That of a claim lasts as long as the claim.
func (p *process) folder(name string) string {
	owner := p.Metadata.UID
	for _, v := range p.Spec.Volumes {
		if claim, ok := find(p.kubelet.latest().claims, p.Metadata.Namespace, v.PersistentVolumeClaim.ClaimName); ok && v.Name == name {
			owner = claim.Metadata.UID
		}
	}
	return filepath.Join(p.kubelet.folder, owner, name)
}

// project writes the files of ConfigMaps and Secrets.
func (p *process) project() (err error) {
	o := p.kubelet.latest()
	for _, v := range p.Spec.Volumes {
		secret, found := find(o.secrets, p.Metadata.Namespace, v.Secret.SecretName)
		if !found && v.Secret.SecretName != "" && !v.Secret.Optional {
			return errors.New("there is no Secret " + v.Secret.SecretName)
		}
		// A kubelet replaces all at once. Here the file with their version, whose name begins with a dot, comes last.
		for _, name := range slices.Backward(lists.SortedKeys(secret.Data)) {
			err = errors.Join(err, replace(filepath.Join(p.folder(v.Name), name), secret.Data[name]))
		}
		configMap, _ := find(o.configMaps, p.Metadata.Namespace, v.ConfigMap.Name)
		for name, text := range configMap.Data {
			err = errors.Join(err, replace(filepath.Join(p.folder(v.Name), name), []byte(p.inside(text))))
		}
	}
	return err
}

// projectAccount writes a token of the pod's service account, so that the pod may do only what its roles allow.
func (p *process) projectAccount() error {
	k := p.kubelet
	i := slices.IndexFunc(p.Spec.Volumes, func(v volume) bool { return v.Projected != nil })
	if i < 0 {
		return nil
	}
	var issued struct{ Status struct{ Token string } }
	account := "/api/v1/namespaces/" + p.Metadata.Namespace + "/serviceaccounts/" + p.Spec.ServiceAccountName
	if err := k.call(http.MethodPost, account+"/token", "{}", &issued); err != nil {
		return err
	}
	ca, err := os.ReadFile(filepath.Join(k.folder, "apiserver.crt"))
	folder := p.folder(p.Spec.Volumes[i].Name)
	return errors.Join(err, replace(filepath.Join(folder, "ca.crt"), ca), replace(filepath.Join(folder, "token"), []byte(issued.Status.Token)))
}

func replace(path string, text []byte) error {
	if old, err := os.ReadFile(path); err == nil && bytes.Equal(old, text) {
		return nil
	}
	return errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path+".new", text, 0o600), os.Rename(path+".new", path))
}

var ourAddress = regexp.MustCompile(`[a-z0-9{}.-]*:740\d\b`)

// inside replaces the paths of mounts in a text, and the names that the cluster's DNS would resolve.
func (p *process) inside(text string) string {
	return ourAddress.ReplaceAllStringFunc(p.mounts.Replace(text), func(address string) string {
		host, port, _ := strings.Cut(address, ":")
		switch name := strings.TrimSuffix(host, ".watershed-nodes"); {
		case net.ParseIP(host) != nil:
		case name == "" || name == "localhost" || name == "{node}":
			host = p.address()
		default:
			host = p.kubelet.Address(p.Metadata.Namespace, name)
		}
		return host + ":" + port
	})
}
