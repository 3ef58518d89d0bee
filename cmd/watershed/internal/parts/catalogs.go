package parts

import (
	"github.com/watershed-db/watershed/crdt"
	"github.com/watershed-db/watershed/internal/lists"
	"github.com/watershed-db/watershed/log"
	"github.com/watershed-db/watershed/processor"
	"github.com/watershed-db/watershed/processor/schemaregistry"
	"github.com/watershed-db/watershed/region/base/config"
)

// Catalogs are schema registries, by the regions whose topics hold their ids.
type Catalogs map[crdt.RegionID]*schemaregistry.Catalog

// NewCatalogs returns the schema registries of a node of a region. They are not connected yet. With an error it returns those before the wrong one.
func NewCatalogs(list []config.SchemaRegistry, own string) (Catalogs, error) {
	all := make(Catalogs)
	for _, r := range list {
		settings := schemaregistry.Config{URL: r.URL, User: r.User, Password: log.Secret(r.Password), Token: log.Secret(r.Token),
			Client: r.Client, LogicalCluster: r.Extensions[config.LogicalCluster], IdentityPool: r.Extensions[config.IdentityPool],
			TLS: r.TLS}
		settings.InvalidIDs = invalidIDs(r)
		c, err := schemaregistry.New(settings)
		if err != nil {
			return all, err
		}
		for _, region := range r.Serves(own) {
			all[crdt.RegionID(region)] = c
		}
	}
	return all, nil
}

func invalidIDs(r config.SchemaRegistry) []int32 {
	return lists.Map(r.InvalidIDs, func(id int) int32 { return int32(id) })
}

// follow puts the invalid ids of a changed configuration in force.
func (c Catalogs) follow(list []config.SchemaRegistry, own string) {
	for _, r := range list {
		for _, region := range r.Serves(own) {
			if one := c[crdt.RegionID(region)]; one != nil {
				one.DeclareInvalid(invalidIDs(r))
			}
		}
	}
}

// Of is a processor.Catalogs.
func (c Catalogs) Of(origin crdt.RegionID) processor.Catalog {
	if c[origin] == nil {
		return nil // not a Catalog that holds a nil pointer
	}
	return c[origin]
}

// Close closes the connections.
func (c Catalogs) Close() {
	for _, one := range c {
		one.Close()
	}
}

// topics is a region's log with its schema registries.
type topics struct {
	*cluster
	catalogs Catalogs
}

// Catalog implements topicscan.Topics.
func (t topics) Catalog(origin crdt.RegionID) processor.Catalog { return t.catalogs.Of(origin) }
