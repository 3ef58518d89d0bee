package main

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/parts"
	"github.com/watershed-db/watershed/region/config"
)

// registryFlags are the flags that name schema registries.
type registryFlags struct {
	urls                      []string
	user, password, token, ca string
	invalid                   []int
}

// flags adds them to a command. One that reads records may have a registry for each region.
func (o *registryFlags) flags(cmd *cobra.Command, reads bool) {
	f := cmd.Flags()
	if reads {
		f.StringArrayVar(&o.urls, "schema-registry", nil, "the schema registry for the schema ids in Avro and Protobuf records: URL, or REGION=URL for one region's topics")
		f.IntSliceVar(&o.invalid, "invalid-schema-id", nil, "an id that no schema has or will have: records that name it are invalid")
	} else {
		f.StringArrayVar(&o.urls, "schema-registry", nil, "register the schema at this URL, and write Confluent's wire format")
	}
	f.StringVar(&o.user, "schema-registry-user", "", "the user at the schema registry")
	f.StringVar(&o.password, "schema-registry-password", "", "where to read the user's password: env:NAME or file:PATH")
	f.StringVar(&o.token, "schema-registry-token", "", "where to read a bearer token for the schema registry: env:NAME or file:PATH")
	f.StringVar(&o.ca, "schema-registry-ca", "", "a PEM file with the CA certificates to trust (default the system's)")
}

// registries returns what the flags say. One without a region has none in Regions.
func (o *registryFlags) registries() (list []config.SchemaRegistry, err error) {
	if len(o.urls) == 0 && (o.user+o.password+o.token+o.ca != "" || len(o.invalid) > 0) {
		return nil, usagef("the other schema registry flags need --schema-registry")
	}
	for _, id := range o.invalid {
		if id < 1 || id != int(int32(id)) {
			return nil, usagef("--invalid-schema-id %d: want 1 to 2147483647", id)
		}
	}
	for _, address := range o.urls {
		r := config.SchemaRegistry{URL: address, User: o.user, Password: o.password, Token: o.token, InvalidIDs: o.invalid}
		if region, rest, ok := strings.Cut(address, "="); ok && !strings.Contains(region, ":") {
			r.Regions, r.URL = []string{region}, rest
		}
		if slices.ContainsFunc(list, func(other config.SchemaRegistry) bool { return slices.Equal(other.Regions, r.Regions) }) {
			return nil, usagef("--schema-registry is given twice for the same topics")
		}
		if o.ca != "" {
			r.TLS = new(config.TLS)
			r.TLS.CA, err = filepath.Abs(o.ca)
			if err != nil {
				return nil, fmt.Errorf("--schema-registry-ca: %w", err)
			}
		}
		list = append(list, r)
	}
	if _, err := parts.NewCatalogs(list, ""); err != nil {
		return nil, usagef("--schema-registry: %v", err)
	}
	return list, nil
}

// catalogs returns the registries of the topics of some regions.
func (o *registryFlags) catalogs(regions []string) (parts.Catalogs, error) {
	list, err := o.registries()
	if err == nil {
		list, err = config.ShareSchemaRegistry(list, regions)
	}
	if err != nil {
		return nil, usage(err)
	}
	return parts.NewCatalogs(list, "")
}
