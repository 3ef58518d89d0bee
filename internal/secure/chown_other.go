//go:build !unix

package secure

import "os"

func keepOwner(*os.File, os.FileInfo) {}
