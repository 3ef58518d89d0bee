package access

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/reflect/protoreflect"
	"google.golang.org/protobuf/reflect/protoregistry"

	watershedv1 "github.com/watershed-db/watershed/proto/watershed/v1"
)

func TestTheAPIPageListsEveryPublicMethodWithItsRole(t *testing.T) {
	page, err := os.ReadFile("../../../docs/reference/api.md")
	if err != nil {
		t.Fatal(err)
	}
	var listed []string
	row := regexp.MustCompile("(?m)^\\| `(\\w+)` \\| `(\\w+)` \\| (one|stream) \\|")
	for section := range strings.SplitSeq(string(page), "\n### ") {
		service, _, _ := strings.Cut(section, "\n")
		for _, m := range row.FindAllStringSubmatch(section, -1) {
			listed = append(listed, fmt.Sprintf("%s/%s %s %s", service, m[1], m[2], m[3]))
		}
	}
	public := publicMethods()
	for _, m := range public {
		if !slices.Contains(listed, m) {
			t.Errorf("the page lacks %s", m)
		}
	}
	for _, m := range listed {
		if !slices.Contains(public, m) {
			t.Errorf("the page has %s, and the API does not", m)
		}
	}
}

// publicMethods returns each method of the public API with its role, and whether its answer is a stream.
func publicMethods() (all []string) {
	protoregistry.GlobalFiles.RangeFilesByPackage(watershedv1.File_watershed_v1_state_proto.Package(), func(file protoreflect.FileDescriptor) bool {
		for i := range file.Services().Len() {
			service := file.Services().Get(i)
			for j := range service.Methods().Len() {
				method, answer := service.Methods().Get(j), "one"
				if method.IsStreamingServer() {
					answer = "stream"
				}
				role := Methods[fmt.Sprintf("/%s/%s", service.FullName(), method.Name())].Least
				all = append(all, fmt.Sprintf("%s/%s %s %s", service.Name(), method.Name(), role, answer))
			}
		}
		return true
	})
	return all
}
