// Command canhost prints why this machine can't host a kubelet, and nothing if it can. It needs none of the cluster's programs.
package main

import (
	"fmt"

	"github.com/watershed-db/watershed/jepsen/kube"
)

func main() {
	if err := kube.CanHost(); err != nil {
		fmt.Println(err)
	}
}
