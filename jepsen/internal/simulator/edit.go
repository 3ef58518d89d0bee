package simulator

import (
	"fmt"
	"regexp"
	"strings"
)

// edit is a change to one file. It keeps the line numbers, so stack traces match the file on disk.
type edit struct {
	file  string
	apply func(text string) (string, error)
}

// replace replaces a text that the file has exactly once.
func replace(file, old, new string) edit {
	return edit{file, func(text string) (string, error) {
		if n := strings.Count(text, old); n != 1 {
			return "", fmt.Errorf("%s has %q %d times, and not once", file, old, n)
		}
		return strings.Replace(text, old, new, 1), nil
	}}
}

// replaceAll replaces a text that the file has at least once.
func replaceAll(file, old, new string) edit {
	return edit{file, func(text string) (string, error) {
		if !strings.Contains(text, old) {
			return "", fmt.Errorf("%s lacks %q", file, old)
		}
		return strings.ReplaceAll(text, old, new), nil
	}}
}

var packageClause = regexp.MustCompile(`(?m)^package \w+`)

// prepend makes code the first statement of a function. The code may call the runtime by the name simruntime.
func prepend(file, function, code string) edit {
	head := regexp.MustCompile(`(?m)^func ` + regexp.QuoteMeta(function) + `[(\[].*? \{`)
	return edit{file, func(text string) (string, error) {
		found := head.FindAllStringIndex(text, -1)
		if len(found) != 1 {
			return "", fmt.Errorf("%s declares %s %d times, and not once", file, function, len(found))
		}
		const importRuntime = `; import simruntime "runtime"`
		text = text[:found[0][1]] + " " + code + ";" + text[found[0][1]:]
		if strings.Contains(code, "simruntime.") && !strings.Contains(text, importRuntime) {
			end := packageClause.FindStringIndex(text)[1]
			text = text[:end] + importRuntime + text[end:]
		}
		return text, nil
	}}
}

// inProcess is prepend for code that only simulated processes run. The kernel's own calls pass it.
func inProcess(file, function, code string) edit {
	return prepend(file, function, "if simruntime.SimPid() != 0 { "+code+" }")
}
