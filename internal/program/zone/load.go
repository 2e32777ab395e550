package zone

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"time"
)

// Load is like time.LoadLocation, but gives an alias such as Canada/Pacific the rules that the machine has for its zone.
// Debian and Ubuntu have the files for aliases in the optional package tzdata-legacy. Without it, Go would use its
// built-in rules, which are as old as the compiler.
func Load(name string) (*time.Location, error) {
	for _, dir := range []string{os.Getenv("ZONEINFO"), "/usr/share/zoneinfo"} {
		if dir == "" {
			continue
		}

		database := os.DirFS(dir)
		if _, err := fs.Stat(database, name); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		if rules, err := fs.ReadFile(database, targetOf(database, name)); err == nil {
			return time.LoadLocationFromTZData(name, rules)
		}
	}
	return time.LoadLocation(name)
}

// targetOf returns the zone that alias stands for, or "". The index tzdata.zi has a line "L TARGET ALIAS" for every alias.
func targetOf(database fs.FS, alias string) string {
	index, _ := fs.ReadFile(database, "tzdata.zi") // without it, no alias is known
	before, _, found := bytes.Cut(index, []byte(" "+alias+"\n"))
	target, isLink := bytes.CutPrefix(before[bytes.LastIndexByte(before, '\n')+1:], []byte("L "))
	if !found || !isLink {
		return ""
	}
	return string(target)
}
