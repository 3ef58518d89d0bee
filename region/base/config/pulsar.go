package config

import (
	"net/url"
	"reflect"
	"strings"

	"github.com/watershed-db/watershed/internal/lists"
)

// cluster checks a region's log, which is Kafka or Pulsar. at precedes their fields.
func (k *checker) cluster(at string, kafka Kafka, p *Pulsar) {
	if p == nil {
		k.kafka(at+"kafka", kafka)
		return
	}
	k.refuse(!reflect.ValueOf(kafka).IsZero(), at+"pulsar", "either kafka or pulsar, not both", "is set together with kafka")
	at += "pulsar."
	// No message repeats a value: it may hold a secret.
	u, err := url.Parse(p.URL)
	encrypted := err == nil && u.Scheme == "pulsar+ssl"
	valid := err == nil && (encrypted || u.Scheme == "pulsar") && u.Hostname() != "" && u.User == nil && u.RawQuery == "" &&
		(strings.Trim(u.Path, "/") == "" || strings.Count(strings.Trim(u.Path, "/"), "/") == 1)
	k.refuse(!valid, at+"url", "pulsar://HOST:PORT/TENANT/NAMESPACE, or the same with pulsar+ssl", "is not the URL of a namespace")
	if p.AdminURL != "" {
		u, err := url.Parse(p.AdminURL)
		k.refuse(err != nil || u.Scheme != "https" && (u.Scheme != "http" || encrypted) || u.Host == "" || u.User != nil, at+"admin_url",
			"https://HOST:PORT, or http://HOST:PORT if url has no TLS", "is not a valid admin URL")
	}
	k.refuse(p.Token != "" && !namesSecret(p.Token), at+"token", "env:NAME or file:PATH", "is not the name of a secret")
	if p.TLS != nil {
		k.refuse(valid && !encrypted, at+"tls", "a url that begins with pulsar+ssl", "is given, but url has no TLS")
		k.refuse((p.TLS.Cert == "") != (p.TLS.Key == ""), at+"tls", "cert and key, both or neither", "has one of cert and key")
	}
}

// SkippedClusters returns the Pulsar clusters whose geo-replicated messages this region leaves to others.
func (c Config) SkippedClusters() []string {
	if c.Pulsar == nil {
		return nil
	}
	return append(lists.Map(c.Regions, func(r Region) string { return r.Name }), c.Pulsar.SkipReplicated...)
}
