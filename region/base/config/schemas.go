package config

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
)

// SchemaRegistry says how a schema registry is reached. It holds names of secrets, never secrets.
type SchemaRegistry struct {
	URL string `yaml:"url"`
	// Regions are those whose topics hold this registry's ids. Without any, it is the node's own.
	Regions  []string `yaml:"regions,omitempty"`
	User     string   `yaml:"user,omitempty"`
	Password string   `yaml:"password,omitempty"`
	Token    string   `yaml:"token,omitempty"`
	// Client gets tokens in place of Token. Extensions are sent with either.
	Client     *OAuthClient      `yaml:"client,omitempty"`
	Extensions map[string]string `yaml:"extensions,omitempty"`
	TLS        *TLS              `yaml:"tls,omitempty"`
	// InvalidIDs are ids that, the operator declares, no schema has or ever will.
	InvalidIDs []int `yaml:"invalid_ids,omitempty"`
}

// The extensions of a registry's token. They have the names that Confluent gives those for Kafka.
const (
	LogicalCluster = "logicalCluster"
	IdentityPool   = "identityPoolId"
)

// Serves returns the regions whose topics hold the registry's ids, on a node of a region.
func (r SchemaRegistry) Serves(own string) []string {
	if len(r.Regions) == 0 {
		return []string{own}
	}
	return r.Regions
}

// HasSchemaRegistry reports whether a registry serves the topics of the node's own region.
func (c Config) HasSchemaRegistry() bool {
	return slices.ContainsFunc(c.SchemaRegistries, func(r SchemaRegistry) bool { return slices.Contains(r.Serves(c.Region), c.Region) })
}

func (k *checker) schemaRegistries(c Config) {
	k.refuse(c.Witness() && len(c.SchemaRegistries) > 0, "schema_registries", "nothing in a witness region", "is given")
	var served []string
	for i, r := range c.SchemaRegistries {
		at := fmt.Sprintf("schema_registries[%d]", i)
		// No message repeats the address or a secret's name: either may be a secret by mistake.
		u, err := url.Parse(r.URL)
		k.refuse(err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" || u.User != nil || u.RawQuery != "", at+".url",
			"http://HOST:PORT or https://HOST:PORT/PATH, without user and password", "is not the address of a schema registry")
		for _, region := range r.Serves(c.Region) {
			k.refuse(crdt.RegionID(region).Validate() != nil, at+".regions", "names of regions", "has %q", region)
			k.refuse(slices.Contains(served, region), at, "one registry for each region", "is a second registry for the topics of %s", region)
			served = append(served, region)
		}

		k.refuse((r.User != "" || r.Password != "") && !namesSecret(r.Password), at+".password", "env:NAME or file:PATH", "is not the name of a secret")
		k.refuse(r.Password != "" && r.User == "", at+".user", "a user as well as the password", "is empty")
		k.refuse(r.Token != "" && !namesSecret(r.Token), at+".token", "env:NAME or file:PATH", "is not the name of a secret")
		k.refuse(r.Token != "" && r.User != "", at, "user and password, or token", "has both")
		if r.Client != nil {
			k.refuse(r.Token != "" || r.User != "", at+".client", "only one of user, token and client", "is given beside another login")
			k.oauthClient(at+".client", r.Client)
		}
		for _, name := range lists.SortedKeys(r.Extensions) {
			k.refuse(name != LogicalCluster && name != IdentityPool, at+".extensions", LogicalCluster+" and "+IdentityPool, "has %q", name)
			k.refuse(!isName(r.Extensions[name], maxHost), at+".extensions", "ids such as lsrc-a1b2c3", "has no id for %q", name)
		}
		k.refuse(len(r.Extensions) > 0 && r.Token == "" && r.Client == nil, at+".extensions", "token or client beside it", "is given without a token")
		if r.TLS != nil {
			k.refuse(!strings.HasPrefix(r.URL, "https:"), at+".tls", "an address with https", "is given")
			k.refuse((r.TLS.Cert == "") != (r.TLS.Key == ""), at+".tls", "cert and key, both or neither", "has one of cert and key")
		}
		for _, id := range r.InvalidIDs {
			k.refuse(id < 1 || id != int(int32(id)), at+".invalid_ids", "ids from 1 to 2147483647", "has %d", id)
		}
	}
}

// ShareSchemaRegistry makes the registry without regions also serve the regions that no other registry names. It fails if
// one names another region.
func ShareSchemaRegistry(list []SchemaRegistry, regions []string) (shared []SchemaRegistry, err error) {
	rest := slices.Compact(slices.Sorted(slices.Values(regions)))
	for _, r := range list {
		for _, name := range r.Regions {
			if !slices.Contains(regions, name) {
				return nil, fmt.Errorf("a schema registry is configured for the unknown region %q; the regions are %s", name, strings.Join(regions, ", "))
			}
			rest = slices.DeleteFunc(rest, func(other string) bool { return other == name })
		}
	}
	for _, r := range list {
		if r.Regions == nil {
			r.Regions = rest
		}
		if len(r.Regions) > 0 {
			shared = append(shared, r)
		}
	}
	return shared, nil
}
