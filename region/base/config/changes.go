package config

import (
	"reflect"
	"slices"
)

// Follow returns what is in force on a node that runs with c once it has read a changed file: the file's processors and peers.bulk_rate, and its new
// invalid_ids and targets too, except targets that may restrict a running job. All else waits for a restart.
func (c Config) Follow(file Config) Config {
	var targets Targets
	for kind, list := range file.Targets {
		had := c.Targets.Of(kind)
		for _, t := range list {
			if settings, ok := had[t.Name]; ok {
				t.Settings = settings
			} else if t.LocatedDSN() != "" {
				continue // only a restart checks the running jobs, and closes their open outlets
			}
			targets.add(kind, t)
		}
	}
	for kind, list := range c.Targets {
		listed := file.Targets.Of(kind)
		for _, t := range list {
			if listed[t.Name] == nil {
				targets.add(kind, t)
			}
		}
	}
	c.Targets = targets
	c.Processors = file.Processors
	c.Peers.BulkRate = file.Peers.BulkRate
	c.SchemaRegistries = slices.Clone(c.SchemaRegistries)
	for i := range c.SchemaRegistries {
		c.SchemaRegistries[i].followInvalidIDs(file.SchemaRegistries, c.Region)
	}
	return c
}

// followInvalidIDs takes the ids of the same registry in a changed file, unless that drops one: records were skipped for it.
func (r *SchemaRegistry) followInvalidIDs(file []SchemaRegistry, own string) {
	for _, changed := range file {
		dropped := func(id int) bool { return !slices.Contains(changed.InvalidIDs, id) }
		if changed.URL == r.URL && slices.Equal(changed.Serves(own), r.Serves(own)) && !slices.ContainsFunc(r.InvalidIDs, dropped) {
			r.InvalidIDs = changed.InvalidIDs
		}
	}
}

// Changes names the settings in which another configuration differs, such as log.level. A list counts as one setting.
func (c Config) Changes(to Config) []string {
	return changes("", reflect.ValueOf(c), reflect.ValueOf(to))
}

func changes(prefix string, from, to reflect.Value) (paths []string) {
	old, _, names := fieldsOf(from)
	fresh, _, _ := fieldsOf(to)
	for _, name := range names {
		switch a, b := old[name], fresh[name]; {
		case reflect.DeepEqual(a.Interface(), b.Interface()):
		case a.Kind() == reflect.Struct:
			paths = append(paths, changes(prefix+name+".", a, b)...)
		default:
			paths = append(paths, prefix+name)
		}
	}
	return paths
}
