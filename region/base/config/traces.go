package config

import (
	"cmp"
	"fmt"
	"net/url"
)

// Traces says where traces of records go. There are none if Endpoint is empty.
type Traces struct {
	Endpoint string `yaml:"endpoint"`         // URL of an OTLP/HTTP collector
	OneIn    int    `yaml:"one_in,omitempty"` // see Sample
}

// maxOneIn bounds Traces.OneIn.
const maxOneIn = 1_000_000_000

// Sample returns n, where one in n offsets of a source is traced.
func (t Traces) Sample() int64 { return int64(cmp.Or(t.OneIn, 10_000)) }

// Validate returns what is wrong with t.
func (t Traces) Validate() error {
	k := &checker{}
	if k.traces(t); len(k.list) > 0 {
		return fmt.Errorf("%s %s; expected %s", k.list[0].path, k.list[0].what, k.list[0].expected)
	}
	return nil
}

func (k *checker) traces(t Traces) {
	if t == (Traces{}) {
		return
	}
	u, err := url.Parse(t.Endpoint)
	// The message must not repeat what may hold a secret.
	k.refuse(err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "", "traces.endpoint",
		"http://HOST:PORT or https://HOST:PORT, with a path if needed; tokens go into OTEL_EXPORTER_OTLP_HEADERS", "is not the address of a collector")
	k.refuse(t.OneIn < 0 || t.OneIn > maxOneIn, "traces.one_in", fmt.Sprintf("1 to %d", maxOneIn), "is %d", t.OneIn)
}
