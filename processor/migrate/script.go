package migrate

import (
	"regexp"
	"strings"

	"go.yaml.in/yaml/v3"

	"github.com/watershed-db/watershed/processor/sourcemap"
)

// Earlier releases treated the jobs of scripts for Flink and RisingWave specially, and knew them only by the SQL in their source maps.

// KeepScriptsDelivery is the part of Job that needs the file's source map, which may be nil. A script's job with a sink and no retention
// exists for that sink, and would fill the disks if it kept all rows.
func KeepScriptsDelivery(root *yaml.Node, source *sourcemap.Map) {
	if valueOf(valueOf(root, "emit"), "sinks") != nil && valueOf(root, "ttl") == nil && isScript(source) {
		writeOut(root, "retention", "delivery")
	}
}

// keepParsingTexts writes out that the PostgreSQL sinks of a script have the server parse texts as JSON.
func keepParsingTexts(root *yaml.Node, source *sourcemap.Map) {
	for _, sink := range itemsOf(valueOf(valueOf(root, "emit"), "sinks")) {
		if table := valueOf(sink, "postgres"); table != nil && isScript(source) {
			writeOut(table, "parse_texts", "true")
		}
	}
}

// These patterns are apart from those of package dialect, since all builds must read a stored file alike. They only have to tell the
// texts apart that a release has accepted.
var (
	namesDialect = regexp.MustCompile(`(?m)^\x{feff}?[ \t]*-- watershed dialect: *(\w+)[ \t]*$`)
	notCode      = regexp.MustCompile("(?s)--[^\n]*|/\\*.*?\\*/|'[^']*'|\"[^\"]*\"|`[^`]*`|\\$\\$.*?\\$\\$")
	onlyInScript = regexp.MustCompile(`(?i)\bwith\s*\(([^()]*,)?\s*(connector|'connector(\.type)?')\s*=` +
		`|\)\s*(format\s+\w+\s+encode|row\s+format)\b|(^|;)\s*(execute|begin)\s+statement\s+set\b`)
)

// isScript reports whether a file was translated from a script. Releases before 0.7.0 did not note that they had detected one.
func isScript(source *sourcemap.Map) bool {
	if source == nil {
		return false
	}
	if named := namesDialect.FindAllStringSubmatch(source.SQL, -1); named != nil {
		return !strings.EqualFold(named[len(named)-1][1], "watershed")
	}
	return source.Dialect != "" || onlyInScript.MatchString(codeOf(source.SQL))
}

// codeOf returns SQL without its comments, and without all that is in quotes but the name of Flink's option for a connector.
func codeOf(sql string) string {
	return notCode.ReplaceAllStringFunc(sql, func(part string) string {
		if part == "'connector'" || part == "'connector.type'" {
			return part
		}
		return " "
	})
}
