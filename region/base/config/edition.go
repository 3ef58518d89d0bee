package config

import "fmt"

// There is one set of defaults. The settings edition and compatibility are read only to accept its name, and to reject any other.

const (
	edition = "2027"

	insteadOfEdition = "no such setting: running jobs keep their sinks and shards without it. A new job that needs other defaults names them, " +
		"as in kafka.form = 'rows', emit.from = 'owner' and parallelism = 'all'"
	insteadOfCompatibility = "no such setting: running jobs keep their columns without it. A new job gets other types by CAST, " +
		"and a client of the SQL port by only_timestamptz"
)

// CheckEdition fails for a value of the setting edition that asks for other defaults.
func CheckEdition(value string) error {
	if value == "" || value == edition {
		return nil
	}
	return fmt.Errorf("edition %.40q is not supported; expected %s", value, insteadOfEdition)
}

// CheckCompatibility fails for any value of the setting compatibility.
func CheckCompatibility(value string) error {
	if value == "" {
		return nil
	}
	return fmt.Errorf("compatibility is not supported; expected %s", insteadOfCompatibility)
}

func (k *checker) edition(c Config) {
	k.refuse(CheckEdition(c.Edition) != nil, "edition", insteadOfEdition, "%.40q is not supported", c.Edition)
	k.refuse(c.Compatibility != "", "compatibility", insteadOfCompatibility, "is not supported")
}
