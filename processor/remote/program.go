package remote

import (
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

const (
	// heapShare is the part of a processor's memory that Java's heap gets. The rest is for classes, compiled code, stacks and buffers.
	heapShare = 3
	// classVersionOffset is the version of a class file minus that of the Java which it needs.
	classVersionOffset = 44
	chooseJava         = "put it on the PATH, or name its folder in the processor's JAVA_HOME"
)

// javaTooOld matches what every Java from 8 on says of a class that a newer one has compiled.
var javaTooOld = regexp.MustCompile(`UnsupportedClassVersionError: .*class file version (\d+)\.\d+\).* up to (\d+)\.`)

// Program returns the program and the arguments that run a command, in an environment and with a limit on its memory (0: none). A command
// that begins with a jar is run by Java. Any other is returned as it is.
func Program(command, env []string, memory uint64) ([]string, error) {
	if filepath.Ext(command[0]) != ".jar" {
		return command, nil
	}
	home := ""
	for _, variable := range env {
		if value, ok := strings.CutPrefix(variable, "JAVA_HOME="); ok {
			home = value
		}
	}
	java, where := "java", "on the PATH"
	if home != "" {
		java, where = filepath.Join(home, "bin", "java"), "in JAVA_HOME, "+home
	}
	java, err := exec.LookPath(java)
	if err != nil {
		return nil, fmt.Errorf("there is no java %s: install Java 25 or newer, and %s", where, chooseJava)
	}
	// A process uses one core, so threads for garbage would only take memory. Compiled code would drop the line and the text of frequent exceptions.
	flags := []string{java, "-XX:+UseSerialGC", "-XX:-OmitStackTraceInFastThrow"}
	if memory > 0 { // Java does not see the limit, and would not start
		flags = append(flags, fmt.Sprintf("-Xmx%dm", memory/heapShare>>20))
	}
	return slices.Concat(flags, []string{"-jar"}, command), nil
}

// Advise adds what to do to an error that quotes a process, if that has said that its runtime or its SDK is missing.
func Advise(err error) error {
	said, advice := err.Error(), ""
	switch versions := javaTooOld.FindStringSubmatch(said); {
	case versions != nil:
		needed, _ := strconv.Atoi(versions[1])
		found, _ := strconv.Atoi(versions[2])
		advice = fmt.Sprintf("it needs Java %d or newer, and this is Java %d: install a newer one, and %s", needed-classVersionOffset, found-classVersionOffset, chooseJava)
	case strings.Contains(said, "no main manifest attribute"), strings.Contains(said, "ClassNotFoundException: watershed.processor."):
		advice = "the jar must name its main class and hold its dependencies: see docs/guides/java.md"
	case strings.Contains(said, "No module named watershed_processor"): // as every Python says it
		advice = "install it for this Python with pip install ./processor/sdk/python, from Watershed's source"
	default:
		return err
	}
	return fmt.Errorf("%w (%s)", err, advice)
}
