package jobcmd

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/watershed-db/watershed/cmd/watershed/internal/cli"
	"github.com/watershed-db/watershed/processor/output"
)

// sharedWarnings collects the warnings of several jobs. Views that read the same sources have the same ones, and each is printed once.
type sharedWarnings struct {
	texts []string
	about map[string][]string // by text
}

func (w *sharedWarnings) add(about string, texts []string) {
	if w.about == nil {
		w.about = map[string][]string{}
	}
	for _, text := range texts {
		if w.about[text] == nil {
			w.texts = append(w.texts, text)
		}
		if !slices.Contains(w.about[text], about) {
			w.about[text] = append(w.about[text], about)
		}
	}
}

func (w *sharedWarnings) print(cmd *cobra.Command) {
	for _, text := range w.texts {
		cli.Warn(cmd, strings.Join(w.about[text], ", "), []string{text})
	}
}

func (w *sharedWarnings) printAsNotes(cmd *cobra.Command) {
	for _, text := range w.texts {
		cmd.PrintErrf("watershed: note: %s: %s\n", strings.Join(w.about[text], ", "), output.Printable(text))
	}
}
