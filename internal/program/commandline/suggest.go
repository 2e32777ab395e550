package commandline

import (
	"slices"
	"strings"

	"github.com/spf13/cobra"
)

// synonyms has the words that people try in place of the name of a command.
var synonyms = map[string][]string{
	"add":     {"create", "new", "make", "update", "edit", "change", "modify", "set", "put", "rename"},
	"put":     {"create", "new", "make", "update", "edit", "change", "modify", "set", "add", "import", "upload"},
	"remove":  {"delete", "del", "rm", "drop", "cancel"},
	"cancel":  {"delete", "del", "rm", "remove", "refund"},
	"list":    {"ls", "show", "get", "all", "search", "find"},
	"show":    {"get", "view", "info", "describe", "status"},
	"status":  {"health", "state", "info", "show", "list", "ls", "nodes", "members"},
	"save":    {"create", "new", "make", "take", "backup"},
	"verify":  {"check", "test", "validate"},
	"upgrade": {"update"},
	"issue":   {"create", "new", "add"},
	"leave":   {"remove", "delete", "cancel"},
	"trim":    {"prune", "delete", "purge", "clear"},
}

// guessPrefix begins the annotations in which Suggest keeps its guesses.
const guessPrefix = "guess "

// Suggest tells a program what people mean by commands that it lacks. A key of guesses is what to suggest, which may be
// a command of another program. Its values are what people type after the program's name, as in "cluster backup".
func Suggest(root *cobra.Command, guesses map[string][]string) {
	for meant, all := range guesses {
		for _, typed := range all {
			annotate(root, guessPrefix+typed, meant)
		}
	}
}

// suggestCommand returns the end of the error about a word that is none of the commands of group.
func suggestCommand(group *cobra.Command, word string) string {
	root, word := group.Root(), strings.ToLower(word)
	if meant := root.Annotations[guessPrefix+strings.TrimSpace(pathOf(group)+" "+word)]; meant != "" {
		return didYouMean(meant)
	}

	isNamed := func(name string) bool { return name == word }
	isMeant := func(name string) bool { return slices.Contains(synonyms[name], word) }
	if near := find(group, isMeant); group != root && len(near) > 0 {
		return didYouMean(near...)
	}
	if near := find(group, isNamed); len(near) > 0 {
		return didYouMean(near...)
	}
	if group != root && word != group.Name() && slices.Contains(commands(root), word) {
		return didYouMean(root.Name() + " " + word)
	}
	if question := DidYouMean(word, commands(group)...); question != "" {
		return question
	}
	if group != root {
		return "; its commands are " + strings.Join(commands(group), ", ")
	}
	return didYouMean(find(root, isMeant)...)
}

// find returns the paths of the commands below group whose names match.
func find(group *cobra.Command, matches func(name string) bool) (paths []string) {
	for _, sub := range group.Commands() {
		if !sub.IsAvailableCommand() {
			continue
		}
		if matches(sub.Name()) {
			paths = append(paths, pathOf(sub))
		}
		paths = append(paths, find(sub, matches)...)
	}
	return paths
}

// pathOf returns the words of a command after the program's name.
func pathOf(command *cobra.Command) string {
	return strings.TrimSpace(strings.TrimPrefix(command.CommandPath(), command.Root().Name()))
}

// didYouMean returns the question for some choices, or "" for none.
func didYouMean(choices ...string) string {
	switch last := len(choices) - 1; last {
	case -1:
		return ""
	case 0:
		return "; did you mean " + choices[0] + "?"
	default:
		return "; did you mean " + strings.Join(choices[:last], ", ") + " or " + choices[last] + "?"
	}
}
