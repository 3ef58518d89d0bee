package stage

import (
	"regexp"
	"strings"
)

// optionsFormat is the first shard format whose builds know parallelism, and the options form: rows and from of a sink.
const optionsFormat = 18

var (
	jobSources = regexp.MustCompile(`(?m)^sources:`)
	plainTopic = regexp.MustCompile(`(\{kafka: \{topic: [^,}]+)\}`)
)

// spelledOut returns a job's file with the options that the checkers rely on, unless it has others: its keys are on all shards, its
// topics get the versions of rows, and the owner writes them. Any other file stays as it is.
func (s *Stage) spelledOut(file string) string {
	if s.Formats[0] < optionsFormat || !jobSources.MatchString(file) {
		return file
	}
	options := ", form: rows, from: owner}"
	if strings.Contains(file, "from: every-region") || strings.Contains(file, "scope: region") {
		options = ", form: rows}"
	}
	file = plainTopic.ReplaceAllString(file, "${1}"+options)
	if !strings.Contains(file, "parallelism:") {
		file += "\nparallelism: all\n"
	}
	return file
}
