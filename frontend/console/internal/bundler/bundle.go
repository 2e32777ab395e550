package main

import (
	"bytes"
	"encoding/json/v2"
	"errors"
	"fmt"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"text/template"

	"github.com/evanw/esbuild/pkg/api"
)

// servedFolder is the folder below /console/ in which front ends serve the files whose names have a hash.
const servedFolder = "bundle"

// browsers are the oldest versions that index.html promises to work in.
var browsers = []api.Engine{
	{Name: api.EngineSafari, Version: "16.4"},
	{Name: api.EngineFirefox, Version: "121"},
	{Name: api.EngineChrome, Version: "111"},
}

// staffFolders have the code and styles that visitors must not load.
var staffFolders = []string{"manager", "door", "operator"}

// lazyScripts are the entry points that the console loads only when it needs them.
var lazyScripts = []string{"staff.js", "account.js"}

// page has the values for the template index.html. Paths are relative to /console/. Front ends fill in the fields in
// double square brackets, which depend on the site and the language.
type page struct {
	Icon     string
	Script   string
	Recovery string // the text of the inline script
}

// output is what esbuild's metafile says about a file that it has built.
type output struct {
	EntryPoint string              `json:"entryPoint"`
	Inputs     map[string]struct{} `json:"inputs"`
	Imports    []struct {
		Path string `json:"path"`
		Kind string `json:"kind"`
	} `json:"imports"`
}

// bundle returns the content of each file to serve, by name.
func bundle(sources string) (map[string][]byte, error) {
	options := optionsFor(sources, "console.js", "mark.svg")
	options.Splitting = true
	options.Metafile = true
	options.EntryNames = "[name]-[hash]"
	result, err := build(options)
	if err != nil {
		return nil, err
	}
	values, entryPoint, err := describePage(result.Metafile)
	if err != nil {
		return nil, err
	}

	files := map[string][]byte{}
	for _, file := range result.OutputFiles {
		files[filepath.Base(file.Path)] = file.Contents
	}
	delete(files, path.Base(entryPoint))

	// The element shares no file with the console, so it works whichever version answers a shop's one request.
	if files["element.js"], err = buildOne(optionsFor(sources, "hall.js")); err != nil {
		return nil, err
	}
	worker := optionsFor(sources, "door/worker.js")
	worker.Format = api.FormatIIFE // Firefox runs no module as a service worker
	if files["door-worker.js"], err = buildOne(worker); err != nil {
		return nil, err
	}
	files["index.html"], err = renderPage(sources, values)
	return files, err
}

// indentation matches the spaces at the start of a line.
var indentation = regexp.MustCompile(`(?m)^ +`)

// prepareScripts changes the text of scripts before esbuild parses it, in three ways.
//
// It removes indentation. esbuild would keep that inside the templates for markup, where browsers ignore it.
//
// It shortens the keys of texts with keysToPositions.
//
// It puts all code for visitors into one file. esbuild moves the modules that both console.js and lazyScripts need into
// chunks of their own. If lazyScripts also import console.js, one chunk has everything, and the entry point only imports
// it. The page then skips the entry point, which saves every visitor a request.
func prepareScripts() api.Plugin {
	shorten := keysToPositions()
	load := func(file api.OnLoadArgs) (api.OnLoadResult, error) {
		source, err := os.ReadFile(file.Path)
		text := shorten.Replace(indentation.ReplaceAllString(string(source), ""))
		if slices.Contains(lazyScripts, filepath.Base(file.Path)) {
			text += "import './console.js';"
		}
		return api.OnLoadResult{Contents: &text}, err
	}
	return api.Plugin{Name: "prepare scripts", Setup: func(plugin api.PluginBuild) {
		plugin.OnLoad(api.OnLoadOptions{Filter: `\.js$`}, load)
	}}
}

// copyForStaff gives staff.js its own copy of a module that only it and account.js need. They would otherwise share a
// third file, which a door doesn't store. In the page's script, the module would weigh on every first visit.
func copyForStaff() api.Plugin {
	resolve := func(file api.OnResolveArgs) (api.OnResolveResult, error) {
		if !slices.Contains(staffFolders, filepath.Base(file.ResolveDir)) {
			return api.OnResolveResult{}, nil // esbuild resolves it as usual
		}
		return api.OnResolveResult{Path: filepath.Join(file.ResolveDir, file.Path), Suffix: "?staff"}, nil
	}
	return api.Plugin{Name: "copy for staff", Setup: func(plugin api.PluginBuild) {
		plugin.OnResolve(api.OnResolveOptions{Filter: `/common/commitments\.js$`}, resolve)
	}}
}

// describePage finds the files that every visitor loads, and the entry point that nobody needs. It fails if visitors
// would need a second script, or get code for staff.
func describePage(metafile string) (values page, entryPoint string, err error) {
	var meta struct {
		Outputs map[string]output `json:"outputs"`
	}
	if err := json.Unmarshal([]byte(metafile), &meta); err != nil {
		return page{}, "", err
	}
	for name, file := range meta.Outputs {
		_, hasConsole := file.Inputs["console.js"]
		switch {
		case hasConsole:
			values.Script = name
		case file.EntryPoint == "console.js":
			entryPoint = name
		case path.Ext(name) == ".svg":
			values.Icon = name
		case file.EntryPoint == "":
			// A door stores only the page's script and staff.js, so it could not start offline.
			return page{}, "", fmt.Errorf("the lazy scripts would share %s; add its sources to copyForStaff", name)
		}
	}

	script := meta.Outputs[values.Script]
	for source := range script.Inputs {
		if slices.Contains(staffFolders, path.Dir(source)) {
			return page{}, "", fmt.Errorf("visitors would load %s; import it only through staff.js", source)
		}
	}
	for _, imported := range script.Imports {
		if imported.Kind == "import-statement" {
			return page{}, "", fmt.Errorf("visitors would load a second script, %s", imported.Path)
		}
	}
	return values, entryPoint, nil
}

func renderPage(sources string, values page) ([]byte, error) {
	options := optionsFor(sources, "recovery.js")
	options.Format = api.FormatIIFE
	recovery, err := buildOne(options)
	if err != nil {
		return nil, err
	}
	values.Recovery = string(bytes.TrimSpace(recovery))

	index, err := template.ParseFiles(filepath.Join(sources, "index.html"))
	if err != nil {
		return nil, err
	}
	var text bytes.Buffer
	err = index.Execute(&text, values)
	return text.Bytes(), err
}

func optionsFor(sources string, entryPoints ...string) api.BuildOptions {
	return api.BuildOptions{
		AbsWorkingDir:     sources,
		EntryPoints:       entryPoints,
		Outdir:            servedFolder, // only for the names: esbuild writes nothing
		Bundle:            true,
		Format:            api.FormatESModule,
		Engines:           browsers,
		MinifyWhitespace:  true,
		MinifyIdentifiers: true,
		MinifySyntax:      true,
		Loader:            map[string]api.Loader{".svg": api.LoaderCopy},
		Plugins:           []api.Plugin{stylesAsText(sources), prepareScripts(), englishTexts(), copyForStaff()},
	}
}

// stylesAsText gives a script that imports a style sheet the text of that sheet, bundled and minified.
func stylesAsText(sources string) api.Plugin {
	load := func(file api.OnLoadArgs) (api.OnLoadResult, error) {
		options := optionsFor(sources, file.Path)
		options.Plugins = nil
		styles, err := buildOne(options)
		return api.OnLoadResult{Contents: new(string(styles)), Loader: api.LoaderText}, err
	}
	return api.Plugin{Name: "styles as text", Setup: func(plugin api.PluginBuild) {
		plugin.OnLoad(api.OnLoadOptions{Filter: `\.css$`}, load)
	}}
}

// build runs esbuild, and treats its warnings as errors.
func build(options api.BuildOptions) (api.BuildResult, error) {
	result := api.Build(options)
	if problems := slices.Concat(result.Errors, result.Warnings); len(problems) > 0 {
		return result, errors.New(strings.Join(api.FormatMessages(problems, api.FormatMessagesOptions{}), ""))
	}
	return result, nil
}

// buildOne is build for options that produce a single file.
func buildOne(options api.BuildOptions) ([]byte, error) {
	result, err := build(options)
	if err != nil {
		return nil, err
	}
	return result.OutputFiles[0].Contents, nil
}
