package dev

import (
	"fmt"
	"slices"

	"github.com/watershed-db/watershed/region/base/config"
)

// shareRegistries gives each schema registry its regions, and checks that the jobs have those they need.
func (d *Deployment) shareRegistries() (err error) {
	regions := d.layout.dataRegions()
	d.options.SchemaRegistries, err = config.ShareSchemaRegistry(d.options.SchemaRegistries, regions)
	if err != nil {
		return fmt.Errorf("%w: %w", ErrOptions, err)
	}
	for _, r := range d.options.SchemaRegistries {
		regions = slices.DeleteFunc(regions, func(name string) bool { return slices.Contains(r.Regions, name) })
	}
	regions = slices.DeleteFunc(regions, func(name string) bool { return d.options.Pulsar[name] != nil }) // it has the schemas itself
	for _, f := range d.jobs {
		if len(regions) > 0 && f.job.NeedsRegistry() {
			return fmt.Errorf("%w: %s needs a schema registry, and region %s has none: name it with --schema-registry URL", ErrOptions, f.Name, regions[0])
		}
	}
	return nil
}
