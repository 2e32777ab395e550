package console

import (
	"path"
	"regexp"
	"testing"
)

// TestImportsGoDown checks the imports of code and of types, which tsc follows wherever they lead.
func TestImportsGoDown(t *testing.T) {
	imported := regexp.MustCompile(`(?:from |import\()'(\.[^']+)'`)

	imports := 0
	for name, file := range files() {
		folder := path.Dir(name)
		for _, match := range imported.FindAllStringSubmatch(string(file.Data), -1) {
			imports++
			target := path.Join(folder, match[1])
			isFrame := folder == "."
			if other := path.Dir(target); !isFrame && other != folder && other != "common" {
				t.Errorf("%s imports %s; move the shared part to common", name, target)
			}
		}
	}
	if imports == 0 {
		t.Error("no import was found")
	}
}
