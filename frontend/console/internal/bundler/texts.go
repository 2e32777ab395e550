package main

import (
	"fmt"
	"strings"

	"github.com/evanw/esbuild/pkg/api"

	"dems/internal/language"
)

// englishCatalogue is the path of the catalogue whose keys the scripts use, relative to the sources.
const englishCatalogue = "../../internal/language/catalogues/en.json"

// keysToPositions replaces each key of a text with its position in the array that a page has. Guests would otherwise
// download every key twice.
func keysToPositions() *strings.Replacer {
	var pairs []string
	for position, key := range language.PageKeys() {
		pairs = append(pairs, "'"+key+"'", fmt.Sprintf("'%d'", position))
	}
	return strings.NewReplacer(pairs...)
}

// englishTexts gives a script that imports the English catalogue the same array that an English page has.
func englishTexts() api.Plugin {
	load := func(api.OnLoadArgs) (api.OnLoadResult, error) {
		return api.OnLoadResult{Contents: new(string(language.English().PageTexts())), Loader: api.LoaderJSON}, nil
	}
	return api.Plugin{Name: "English texts", Setup: func(plugin api.PluginBuild) {
		plugin.OnLoad(api.OnLoadOptions{Filter: `catalogues.en\.json$`}, load)
	}}
}
