package console

import (
	"bytes"
	"compress/gzip"
	"path"
	"regexp"
	"slices"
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

// TestElementIsSmall adds up the modules that the page of a shop loads.
func TestElementIsSmall(t *testing.T) {
	imported := regexp.MustCompile(`from '(\.[^']+)'`)

	var packed bytes.Buffer
	names := []string{"hall.js"}
	for i := 0; i < len(names); i++ {
		file, found := Find(names[i])
		if !found {
			t.Fatalf("%s is missing", names[i])
		}
		packer := gzip.NewWriter(&packed)
		_, _ = packer.Write(file.Data) // a buffer takes everything
		_ = packer.Close()

		for _, match := range imported.FindAllSubmatch(file.Data, -1) {
			if name := path.Join(path.Dir(names[i]), string(match[1])); !slices.Contains(names, name) {
				names = append(names, name)
			}
		}
	}

	t.Logf("%s: %d bytes compressed", names, packed.Len())
	if packed.Len() >= 40<<10 || !slices.Contains(names, "common/hallmap.js") {
		t.Error("the element has to load the console's map, in less than 40 KiB")
	}
}
