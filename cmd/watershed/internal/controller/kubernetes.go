package controller

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/internal/secure"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/region/base/config"
	"github.com/watershed-db/watershed/region/raft/router"
)

// The names that the chart gives its objects.
const (
	setName          = "watershed"
	valuesAnnotation = "watershed/values"
	// secretsAnnotation has the version of the nodes' secrets, or "" if the chart does not know it. A chart without it does not let the
	// controller keep a baseline.
	secretsAnnotation = "watershed/secrets"
	// ownAnnotations begins those of a pod that stand for its node's configuration.
	ownAnnotations = "watershed/"
	// baselineName is a ConfigMap with the baseline, under baselineKey. It lasts as long as the StatefulSet.
	baselineName, baselineKey = "watershed-checks", "baseline.json"
	// markerName is a ConfigMap that says that the region was founded. It is no part of the release, so it outlasts an uninstall.
	markerName    = "watershed-founded"
	revisionLabel = "controller-revision-hash"
	nodeFileName  = "node.yaml"
	grpcPort      = "7401"
	// afterPodName completes the gRPC address of a pod's node.
	afterPodName = ".watershed-nodes:" + grpcPort
)

// maxResponse bounds a response of the API server.
const maxResponse = 16 << 20

// These types have the fields of Kubernetes' objects that the controller reads.

type metadata struct {
	Name, UID           string
	Generation          int64
	Labels, Annotations map[string]string
	DeletionTimestamp   string
}

type statefulSet struct {
	Metadata metadata
	Spec     struct{ Replicas int }
	Status   struct {
		ObservedGeneration int64
		UpdateRevision     string
		AvailableReplicas  int // those that have been ready for minReadySeconds
	}
}

type pod struct {
	Metadata metadata
	Status   struct {
		Phase, PodIP string
		Conditions   []condition
	}
}

func (p pod) address() string { return p.Metadata.Name + afterPodName }

func (p pod) node() router.Node { return router.Node{ID: p.Metadata.Name, GRPC: p.address()} }

type condition struct{ Type, Status, Reason string }

// kubernetes is one namespace of an API server.
type kubernetes struct {
	url, namespace string
	token          log.Secret // read for each request, since the kubelet replaces it
	web            *http.Client
}

func newKubernetes(o Options) (*kubernetes, error) {
	dialer := &secure.Dialer{CA: filepath.Join(o.ServiceAccount, "ca.crt")}
	if err := dialer.Check(); err != nil {
		return nil, err
	}
	// A proxy in the environment is for the outside, and does not know the cluster's names.
	web := &http.Client{Transport: &http.Transport{DialTLSContext: dialer.Dial}}
	return &kubernetes{strings.TrimSuffix(o.API, "/"), o.Namespace, log.Secret("file:" + filepath.Join(o.ServiceAccount, "token")), web}, nil
}

var errNotFound = errors.New("the Kubernetes resource does not exist")

// call sends in and decodes the response into out. Either may be nil.
func (k *kubernetes) call(ctx context.Context, method, group, path string, in, out any) error {
	token, err := k.token.Resolve()
	var body []byte
	if err == nil && in != nil {
		body, err = json.Marshal(in)
	}
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(ctx, callWithin)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, method, k.url+group+"/namespaces/"+k.namespace+"/"+path, bytes.NewReader(body))
	if err != nil {
		return err
	}
	request.Header.Set("Authorization", "Bearer "+token)
	request.Header.Set("Content-Type", "application/json")
	response, err := k.web.Do(request)
	if err != nil {
		return err
	}
	defer response.Body.Close()
	decoder := json.NewDecoder(io.LimitReader(response.Body, maxResponse))
	switch {
	case response.StatusCode == http.StatusNotFound:
		return fmt.Errorf("%s %s: %w", method, path, errNotFound)
	case response.StatusCode >= http.StatusMultipleChoices:
		var status struct{ Message string }
		_ = decoder.Decode(&status) // the code is enough
		return fmt.Errorf("%s %s: %s: %.300s", method, path, response.Status, status.Message)
	case out == nil:
		return nil
	}
	return decoder.Decode(out)
}

const (
	core = "/api/v1"
	apps = "/apis/apps/v1"
)

// look reads the StatefulSet after its pods, so that no pod is newer than the revision that it is compared with.
func (k *kubernetes) look(ctx context.Context) (v view, err error) {
	var pods struct{ Items []pod }
	if err := k.call(ctx, http.MethodGet, core, "pods?labelSelector=app.kubernetes.io/name=watershed,"+revisionLabel, nil, &pods); err != nil {
		return v, err
	}
	v.pods = pods.Items
	if err := k.call(ctx, http.MethodGet, apps, "statefulsets/"+setName, nil, &v.set); err != nil {
		return v, err
	}
	if v.keepsBaseline() {
		v.baseline, err = k.baseline(ctx)
		if err != nil {
			return v, err
		}
	}
	err = k.call(ctx, http.MethodGet, core, "configmaps/"+markerName, nil, nil)
	if errors.Is(err, errNotFound) {
		return v, nil
	}
	v.marked = err == nil
	return v, err
}

// nodeFile returns the names and the residency rules in the file that a new pod gets. It asks the API server, since a mounted file lags.
func (k *kubernetes) nodeFile(ctx context.Context, configMap string) (config.Config, error) {
	var found struct{ Data map[string]string }
	if err := k.call(ctx, http.MethodGet, core, "configmaps/"+configMap, nil, &found); err != nil {
		return config.Config{}, err
	}
	return parseRules([]byte(found.Data[nodeFileName]))
}

// parseRules passes over all other fields of a node's file, which may be those of a newer build than the controller's.
func parseRules(src []byte) (config.Config, error) {
	var rules struct {
		Deployment string           `yaml:"deployment"`
		Region     string           `yaml:"region"`
		Residency  config.Residency `yaml:"residency,omitempty"`
		Targets    config.Targets   `yaml:"targets,omitempty"`
	}
	root, err := config.ReadTree(nodeFileName, src, "a node's configuration")
	if err != nil {
		return config.Config{}, err
	}
	all := root.Content
	root.Content = nil
	for i := 0; i+1 < len(all); i += 2 {
		if slices.Contains(config.Fields(rules), all[i].Value) {
			root.Content = append(root.Content, all[i], all[i+1])
		}
	}
	err = config.Decode(nodeFileName, root, &rules)
	return config.Config{Deployment: rules.Deployment, Region: rules.Region, Residency: rules.Residency, Targets: rules.Targets}, err
}

type object = map[string]any

func (k *kubernetes) mark(ctx context.Context) error {
	return k.call(ctx, http.MethodPost, core, "configmaps", object{
		"metadata": object{"name": markerName},
		"data":     object{"note": "The region was founded. While this ConfigMap exists, the controller does not found it again on empty volumes."},
	}, nil)
}

// baseline returns nil if there is none.
func (k *kubernetes) baseline(ctx context.Context) (*baseline, error) {
	var found struct{ Data map[string]string }
	err := k.call(ctx, http.MethodGet, core, "configmaps/"+baselineName, nil, &found)
	if errors.Is(err, errNotFound) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	b := new(baseline)
	if err := json.Unmarshal([]byte(found.Data[baselineKey]), b); err != nil {
		return nil, fmt.Errorf("the ConfigMap %s is damaged: %w; delete it", baselineName, err)
	}
	return b, nil
}

// record stores the baseline of a StatefulSet.
func (k *kubernetes) record(ctx context.Context, of statefulSet, b *baseline) error {
	text, err := json.Marshal(b)
	if err != nil {
		return err
	}
	owner := object{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": setName, "uid": of.Metadata.UID}
	configMap := object{"metadata": object{"name": baselineName, "ownerReferences": []object{owner}}, "data": object{baselineKey: string(text)}}
	err = k.call(ctx, http.MethodPut, core, "configmaps/"+baselineName, configMap, nil)
	if errors.Is(err, errNotFound) {
		return k.call(ctx, http.MethodPost, core, "configmaps", configMap, nil)
	}
	return err
}

// only makes a deletion miss a pod that has taken the name since.
func only(p pod) object { return object{"preconditions": object{"uid": p.Metadata.UID}} }

// evict respects the disruption budget, so a drain at the same time can't take a second pod.
func (k *kubernetes) evict(ctx context.Context, p pod) error {
	eviction := object{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": object{"name": p.Metadata.Name}, "deleteOptions": only(p)}
	return k.call(ctx, http.MethodPost, core, "pods/"+p.Metadata.Name+"/eviction", eviction, nil)
}

func (k *kubernetes) delete(ctx context.Context, p pod) error {
	return k.call(ctx, http.MethodDelete, core, "pods/"+p.Metadata.Name, only(p), nil)
}
