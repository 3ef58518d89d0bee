package config

import (
	"errors"
	"os"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/internal/strict"
)

const small = `deployment: d
region: a
node: n1
data: /tmp/x
shards: 2
regions:
  - {name: a, member: 1}
nodes:
  - {id: n1, raft: "127.0.0.1:1", grpc: "127.0.0.1:2", http: "127.0.0.1:3"}
kafka: {brokers: ["127.0.0.1:4"]}
`

func TestParseFillsInDefaults(t *testing.T) {
	c, err := Parse("n.yaml", []byte(small))
	if err != nil {
		t.Fatal(err)
	}
	if c.Owner != "a" || c.Listen.GRPC != "127.0.0.1:2" ||
		c.Worker.Memory != 256<<20 || c.Worker.FlushInterval != 0 || c.Log.Level != "info" {
		t.Fatalf("%+v", c)
	}
	if err := c.Validate(); err != nil {
		t.Fatal(err)
	}
}

// off matches the # of a setting that is commented out; comments have one space behind it.
var off = regexp.MustCompile(`(?m)^#(\S|  )`)

// The example is a configuration that a node starts with as it stands.
func TestTheExampleIsValid(t *testing.T) {
	src, err := os.ReadFile("../../../deploy/node.yaml")
	if err != nil {
		t.Fatal(err)
	}
	c, err := Parse("deploy/node.yaml", src)
	if err == nil {
		err = c.Validate()
	}
	if err != nil || len(c.Nodes) != 1 || len(c.Regions) != 1 || c.Checkpoints.URL != "" || c.Kafka.SASL != nil {
		t.Errorf("%+v, %v", c, err)
	}
}

// instead are fields that exclude others, or mean nothing to a mirror: the node's example has them in a comment.
var instead = []string{"token", "extensions", "client", "role", "rack", "racks", "pulsar"}

// withoutEffect are fields that no example has.
var withoutEffect = []string{"edition", "compatibility"}

// The examples describe every field: with what is commented out none is left at its zero value.
func TestExamplesHaveEveryField(t *testing.T) {
	for file, read := range map[string]func(string, []byte) (any, error){
		"deploy/node.yaml":   func(name string, src []byte) (any, error) { return Parse(name, src) },
		"deploy/mirror.yaml": func(name string, src []byte) (any, error) { return ParseMirror(name, src) },
	} {
		src, err := os.ReadFile("../../../" + file)
		if err != nil {
			t.Fatal(err)
		}
		src = off.ReplaceAll(src, []byte("$1"))
		c, err := read(file, src)
		if err != nil {
			t.Fatal(err)
		}
		var doc map[string]any
		if err := yaml.Unmarshal(src, &doc); err != nil {
			t.Fatal(err)
		}
		wantFields(t, reflect.ValueOf(c), map[string]any(doc), file+" ")
	}
	src, err := os.ReadFile("../../../deploy/node.yaml")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range instead {
		if !regexp.MustCompile("# +" + name + ": ").Match(src) {
			t.Errorf("%s is not in the example", name)
		}
	}
}

func wantFields(t *testing.T, v reflect.Value, doc any, path string) {
	t.Helper()
	if v.Kind() == reflect.Pointer {
		v = v.Elem()
	}
	if targets, ok := v.Interface().(Targets); ok {
		for _, kind := range kindsWithTargets() {
			if list := targets[kind.Name]; len(list) == 0 || len(list[len(list)-1].Settings) != len(kind.Settings) {
				t.Errorf("%s.%s is not in the example with all its settings", path, kind.Name)
			}
		}
	}
	switch v.Kind() {
	case reflect.Slice:
		list, _ := doc.([]any)
		if len(list) == 0 {
			t.Errorf("%s is not in the example", path)
			return
		}
		wantFields(t, v.Index(v.Len()-1), list[len(list)-1], path+"[]")
	case reflect.Struct:
		m, ok := doc.(map[string]any)
		if !ok {
			t.Errorf("%s is not in the example", path)
		}
		for i := range v.NumField() {
			name, _, _ := strings.Cut(v.Type().Field(i).Tag.Get("yaml"), ",")
			if slices.Contains(slices.Concat(instead, withoutEffect), name) || (name == "oidc" && strings.Contains(path, "mirror")) {
				continue
			}
			wantFields(t, v.Field(i), m[name], path+"."+name)
		}
	default:
		if doc == nil {
			t.Errorf("%s is not in the example", path)
		}
	}
}

func TestARegionHasKafkaOrPulsar(t *testing.T) {
	for text, want := range map[string]string{
		`pulsar: {url: "pulsar+ssl://h:6651/a/b", admin_url: "https://h", token: "env:T", tls: {ca: /ca}}`: "",
		"pulsar: {url: \"pulsar://h\"}\nkafka: {brokers: [\"h:1\"]}":                                       "is set together with kafka",
		"pulsar: {url: \"pulsar://h\"}\narchive: {url: /lake}":                                             "only Kafka topics can be archived",
		`pulsar: {url: "pulsar://me:hush@h"}`:                                                              "pulsar.url is not",
		`pulsar: {url: "pulsar://h", token: hush}`:                                                         "pulsar.token is not the name of a secret",
		`pulsar: {url: "pulsar://h", tls: {}}`:                                                             "url has no TLS",
		`pulsar: {url: "pulsar+ssl://h", admin_url: "http://h"}`:                                           "pulsar.admin_url is not",
	} {
		_, err := Parse("node.yaml", []byte(`deployment: d
region: r
node: n1
data: /data
shards: 1
regions: [{name: r, member: 1}]
nodes: [{id: n1, raft: "h:1", grpc: "h:2", http: "h:3"}]
tls: {mode: off}
`+text))
		if (err == nil) != (want == "") || err != nil && (!strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "hush")) {
			t.Errorf("%s gives %v, want %q", text, err, want)
		}
	}
}

// What Parse read can be written and read again.
func TestAMarshalledConfigParsesToItself(t *testing.T) {
	for _, file := range []string{small, small + "processors: [{command: [x], env: {A: b, N: 1}}]\n",
		strings.Replace(small, "kafka: {", `kafka: {sasl: {mechanism: oauthbearer, token: "env:T", extensions: {cluster: c1}}, `, 1)} {
		c, err := Parse("n.yaml", []byte(file))
		if err != nil {
			t.Fatal(err)
		}
		out, err := yaml.Marshal(c)
		if err != nil {
			t.Fatal(err)
		}
		again, err := Parse("n.yaml", out)
		if err != nil {
			t.Fatalf("%v in:\n%s", err, out)
		}
		if !reflect.DeepEqual(c, again) {
			t.Fatalf("%+v became %+v", c, again)
		}
	}
}

func TestAWrongConfigIsRefusedWithItsPlaceAndReason(t *testing.T) {
	two := strings.Replace(small, "  - {name: a, member: 1}\n", "  - {name: a, member: 1}\n  - {name: b, member: 2, grpc: [\"h:1\"]}\n", 1)
	for name, x := range map[string]struct{ file, old, with, want string }{
		"empty file":            {"", "", "", "n.yaml:1:1: the file is empty"},
		"syntax":                {small, "shards: 2", "shards: [2", "n.yaml:"},
		"second document":       {small, "kafka:", "---\nkafka:", "second YAML document"},
		"no mapping":            {"- a\n", "", "", "n.yaml:1:1: the configuration is a list"},
		"unknown field":         {small, "shards: 2", "shard: 2", `n.yaml:5:1: unknown field "shard"`},
		"unknown nested field":  {small, "kafka: {", "kafka: {broker: x, ", `n.yaml:10:9: unknown field "broker" in kafka`},
		"duplicate":             {small, "shards: 2", "shards: 2\nshards: 3", `n.yaml:6:1: duplicate "shards"`},
		"missing":               {small, "shards: 2\n", "", `lacks "shards"`},
		"wrong type":            {small, "shards: 2", "shards: two", `n.yaml:5:9: shards is the string "two"; expected a whole number`},
		"fraction":              {small, "shards: 2", "shards: 2.5", `shards is the number 2.5`},
		"number for a name":     {small, "node: n1", "node: 1", `n.yaml:3:7: node is the number 1; expected a string`},
		"no list":               {small, `brokers: ["127.0.0.1:4"]`, "brokers: x", `kafka.brokers is the string "x"; expected a list`},
		"bad duration":          {small, "shards: 2", "shards: 2\nraft: {commit: 5}", `n.yaml:6:16: raft.commit is the number 5; expected a duration`},
		"negative duration":     {small, "shards: 2", "shards: 2\nraft: {commit: -5s}", `raft.commit is the string "-5s"`},
		"bad size":              {small, "shards: 2", "shards: 2\nworker: {memory: 64MB}", `worker.memory is the string "64MB"; expected a size`},
		"no command":            {small, "shards: 2", "shards: 2\nprocessors: [{command: []}]", `n.yaml:6:24: processors[0].command is empty`},
		"a list of variables":   {small, "shards: 2", "shards: 2\nprocessors: [{command: [x], env: [A]}]", `processors[0].env is a list; expected names and strings`},
		"a variable with =":     {small, "shards: 2", "shards: 2\nprocessors: [{command: [x], env: {A=B: c}}]", `processors[0].env has "A=B"`},
		"small limit":           {small, "shards: 2", "shards: 2\nmemory: 100MiB", `n.yaml:6:9: memory is 100MiB; expected 256MiB or more`},
		"parts above the limit": {small, "shards: 2", "shards: 2\nmemory: 512MiB\nstore: {cache: 1GiB}", `memory is 512MiB, of which the databases of 2 shards take 1112MiB`},
		"small memory":          {small, "shards: 2", "shards: 2\nworker: {memory: 64KiB}", `n.yaml:6:18: worker.memory is 64KiB; expected 16MiB to`},
		"short flush":           {small, "shards: 2", "shards: 2\nworker: {flush_interval: 1us}", `worker.flush_interval is 1µs`},
		"shards":                {small, "shards: 2", "shards: 0", `n.yaml:5:9: shards is 0; expected 1 to 1024`},
		"deployment":            {small, "deployment: d", "deployment: a b", `deployment is "a b"`},
		"data":                  {small, "data: /tmp/x", `data: ""`, `data is empty`},
		"no region":             {small, "region: a", "region: c", `n.yaml:2:9: region is "c"; expected one of regions`},
		"region name":           {two, "name: b", "name: B!", `regions[1].name is "B!"`},
		"region twice":          {two, "name: b", "name: a", `regions[1].name repeats "a"`},
		"member twice":          {two, "member: 2", "member: 1", `regions[1].member repeats 1`},
		"member zero":           {two, "member: 2", "member: 0", `regions[1].member is 0`},
		"member too big":        {two, "member: 2", "member: 65536", `regions[1].member is the number 65536`},
		"peer without address":  {two, `, grpc: ["h:1"]`, "", `regions[1] lacks "grpc"`},
		"peer address":          {two, `"h:1"`, `"h"`, `regions[1].grpc[0] is "h"; expected HOST:PORT`},
		"two witnesses": {two, `["h:1"]}`, `["h:1"], witness: true}` + "\n" + `  - {name: c, member: 3, grpc: ["h:2"], witness: true}`,
			`regions[2].witness is true for a second region`},
		"witness of one":       {two, "member: 2,", "member: 2, witness: true,", `regions has 2 entries; expected two regions with data`},
		"witness owner":        {two, "{name: a, member: 1}", "{name: a, member: 1, witness: true}", `owner is "a", a witness`},
		"owner":                {small, "shards: 2", "shards: 2\nowner: z", `n.yaml:6:8: owner is "z"`},
		"autoscale":            {small, "node: n1", "node: n1\nautoscale: {busy_percent: 101}", `autoscale.busy_percent is 101`},
		"traces":               {small, "node: n1", "node: n1\ntraces: {endpoint: 'collector:4318'}", `traces.endpoint is not the address of a collector; expected http://`},
		"no node":              {small, "node: n1\n", "", `node is missing; expected this node's id, in the file or as --node ID`},
		"join":                 {small, "node: n1", "node: n1\njoin: maybe", `join is the string "maybe"; expected true, false or auto`},
		"auto, not listed":     {small, "node: n1", "node: n2\njoin: auto", `node is "n2"; expected the id of one of nodes, or the section advertise`},
		"advertise alone":      {small, "node: n1", "node: n1\nadvertise: {raft: 'a:1', grpc: 'a:2', http: 'a:3'}", `expected join: auto as well`},
		"advertise, misspelt":  {small, "node: n1", "node: n1\njoin: auto\nadvertise: {raft: '{pod}:1', grpc: 'a:2', http: 'a:3'}", `advertise.raft is "{pod}:1"`},
		"node":                 {small, "node: n1", "node: n2", `node is "n2"; expected the id of one of nodes`},
		"address twice":        {small, "127.0.0.1:2", "127.0.0.1:1", `nodes[0].grpc repeats "127.0.0.1:1"`},
		"address":              {small, "127.0.0.1:3", "localhost", `nodes[0].http is "localhost"`},
		"listen":               {small, "shards: 2", "shards: 2\nlisten: {grpc: x}", `listen.grpc is "x"`},
		"brokers":              {small, `["127.0.0.1:4"]`, "[]", `kafka.brokers is empty`},
		"broker":               {small, "127.0.0.1:4", "nowhere", `kafka.brokers[0] is "nowhere"`},
		"tls":                  {small, "kafka: {", "kafka: {tls: {cert: x}, ", `kafka.tls has one of cert and key`},
		"a token and a user":   {small, "kafka: {", `kafka: {sasl: {mechanism: oauthbearer, user: u, token: "env:P"}, `, `kafka.sasl.user applies only to plain`},
		"a token of no name":   {small, "kafka: {", `kafka: {sasl: {mechanism: oauthbearer, token: eyJ}, `, `kafka.sasl.token is not the name of a secret`},
		"a role without TLS":   {small, "kafka: {", `kafka: {sasl: {mechanism: aws-msk-iam}, `, `kafka.tls as well`},
		"a password as token":  {small, "kafka: {", `kafka: {sasl: {mechanism: plain, user: u, password: "env:P", token: "env:T"}, `, `kafka.sasl.token applies only to oauthbearer`},
		"mechanism":            {small, "kafka: {", `kafka: {sasl: {mechanism: x, user: u, password: "env:P"}, `, `kafka.sasl.mechanism is "x"`},
		"election":             {small, "shards: 2", "shards: 2\nraft: {heartbeat: 1s, election: 500ms}", `raft.election is 500ms`},
		"lease":                {small, "shards: 2", "shards: 2\nraft: {heartbeat: 1s, lease: 2s}", `raft.lease is 2s`},
		"checkpoints url":      {small, "shards: 2", "shards: 2\ncheckpoints: {url: \"s3://u:hunter2@b/p\"}", `n.yaml:6:20: checkpoints.url is not a valid checkpoint location`},
		"checkpoints keep":     {small, "shards: 2", "shards: 2\ncheckpoints: {keep: -1}", `checkpoints.keep is -1`},
		"checkpoints interval": {small, "shards: 2", "shards: 2\ncheckpoints: {interval: 1ms}", `checkpoints.interval is 1ms`},
		"checkpoints rate":     {small, "shards: 2", "shards: 2\ncheckpoints: {rate: 1KiB}", `checkpoints.rate is 1KiB`},
		"restore from nowhere": {small, "shards: 2", "shards: 2\ncheckpoints: {restore: latest}", `checkpoints.restore is set without checkpoints.url`},
		"split by one":         {small, "shards: 2", "shards: 2\ncheckpoints: {url: \"s3://b/q\", split: 1, from: \"s3://b/p\"}", `checkpoints.split is 1, with 2 shards`},
		"split unevenly":       {small, "shards: 2", "shards: 3\ncheckpoints: {url: \"s3://b/q\", split: 2, from: \"s3://b/p\"}", `checkpoints.split is 2, with 3 shards`},
		"split in place":       {small, "shards: 2", "shards: 2\ncheckpoints: {url: \"s3://b/p\", split: 2, from: \"s3://b/p\"}", `is the same as checkpoints.url`},
		"from without split":   {small, "shards: 2", "shards: 2\ncheckpoints: {url: \"s3://b/q\", from: \"s3://b/p\"}", `checkpoints.from is set without checkpoints.split`},
		"log level":            {small, "shards: 2", "shards: 2\nlog: {level: loud}", `log.level is "loud"`},
		"log format":           {small, "shards: 2", "shards: 2\nlog: {format: xml}", `log.format is "xml"`},
	} {
		t.Run(name, func(t *testing.T) {
			if !strings.Contains(x.file, x.old) {
				t.Fatalf("the file lacks %q", x.old)
			}
			_, err := Parse("n.yaml", []byte(strings.Replace(x.file, x.old, x.with, 1)))
			var list strict.ErrorList
			if !errors.As(err, &list) {
				t.Fatalf("taken, or another error: %v", err)
			}
			if !strings.Contains(err.Error(), x.want) {
				t.Fatalf("%v\nlacks %q", err, x.want)
			}
		})
	}
}

func TestSecretIsNotRepeated(t *testing.T) {
	file := strings.Replace(small, "kafka: {", "kafka: {sasl: {mechanism: plain, user: u, password: hunter2}, ", 1)
	_, err := Parse("n.yaml", []byte(file))
	if err == nil || !strings.Contains(err.Error(), "kafka.sasl.password") || strings.Contains(err.Error(), "hunter2") {
		t.Fatal(err)
	}
}

func FuzzParse(f *testing.F) {
	f.Add([]byte(small))
	f.Add([]byte("a: &x [*x]"))
	f.Fuzz(func(t *testing.T, src []byte) {
		c, err := Parse("n.yaml", src)
		if err == nil && c.Validate() != nil {
			t.Fatal("taken, though it breaks a rule")
		}
	})
}
