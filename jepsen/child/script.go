package child

import (
	"context"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
)

// RunScript runs a command of a bash script to its end. The script is one of some files, which it finds beside it.
func RunScript(ctx context.Context, files fs.FS, name, command string) error {
	dir, err := os.MkdirTemp("", "script")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)
	if err := os.CopyFS(dir, files); err != nil {
		return err
	}
	if out, err := exec.CommandContext(ctx, "bash", filepath.Join(dir, name), command).CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w: %s", name, command, err, out)
	}
	return nil
}
