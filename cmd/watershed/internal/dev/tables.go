package dev

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"time"

	"github.com/watershed-db/watershed/processor/job"
)

// TableTopics asks the dev that runs in dir which topics its jobs read as tables.
func TableTopics(ctx context.Context, dir string) ([]string, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	answer, err := ask(ctx, dir, "tables", nil)
	return strings.Fields(answer), err
}

// serveTableTopics answers TableTopics.
func (d *Deployment) serveTableTopics(w http.ResponseWriter, r *http.Request) {
	running, err := d.runningJobs(r.Context())
	if err != nil {
		http.Error(w, err.Error(), http.StatusServiceUnavailable)
		return
	}
	for _, one := range running {
		j, err := job.LoadEither(one.GetName(), one.GetFile())
		if err != nil { // it is another build's file
			continue
		}
		for _, in := range j.Sources() {
			if in.Table && !in.Clock {
				fmt.Fprintln(w, in.Topic, in.CopyOf)
			}
		}
	}
}
