package capture

import (
	"path"
	"regexp"
	"strings"
)

// MayBeDirectory reports whether the path of a table of files may stand for all files below it. Grants are checked without a look at the
// target, so the path alone tells: a pattern is none, and a name with an extension is a file unless a slash follows.
func MayBeDirectory(name string) bool {
	return !strings.ContainsAny(name, "*?[") && (name == "." || path.Ext(name) == "")
}

// escapeOrClass matches the parts of a pattern in which a slash or a bracket has no meaning of its own.
var escapeOrClass = regexp.MustCompile(`\\.|\[(\\.|[^\]\\])*\]`)

// Outline returns a pattern with ? for each class that names a slash, such as [^/]. No class matches a slash, so the slashes that are
// left are those of every file that matches. Grants rely on that.
func Outline(pattern string) string {
	return escapeOrClass.ReplaceAllStringFunc(pattern, func(part string) string {
		if part[0] == '[' && strings.Contains(part, "/") {
			return "?"
		}
		return part
	})
}
