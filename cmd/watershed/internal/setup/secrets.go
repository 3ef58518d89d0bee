package setup

import (
	"os"
	"path/filepath"
	"strings"

	"go.yaml.in/yaml/v3"
)

// secretsFolder is beside the operator's file, and below home.
const secretsFolder = "secrets"

// secrets has the contents of files by their names. A machine or a pod gets only those that its own files name.
type secrets map[string]string

// withSecrets returns a tree in which each secrets/NAME and file:secrets/NAME is below a folder. It adds those files to found.
func (d *description) withSecrets(tree *yaml.Node, folder string, found secrets) *yaml.Node {
	return rewrite(tree, func(n *yaml.Node) {
		path, isFile := strings.CutPrefix(n.Value, "file:")
		name, isOurs := strings.CutPrefix(strings.TrimPrefix(path, "./"), secretsFolder+"/")
		if !isOurs && (!isFile || filepath.IsAbs(path)) {
			return
		}
		if !isOurs || !namePattern.MatchString(name) {
			d.reader.Fail(n, "secrets/NAME beside this file, or an absolute path on the nodes", "the path %q is relative", path)
			return
		}
		text, err := os.ReadFile(filepath.Join(filepath.Dir(d.reader.File), secretsFolder, name))
		if err != nil {
			d.reader.Fail(n, "a file with the secret", "%v", err)
		}
		found[name] = string(text)
		n.Value = strings.TrimSuffix(n.Value, path) + filepath.Join(folder, secretsFolder, name)
	})
}

// environment returns the variables of a region's processes.
func (d *description) environment(r *region, found secrets) *yaml.Node {
	return d.withSecrets(placed(treeOf(r.Environment), r.tree), home, found)
}
