package safetext

import "strings"

// unquoted are the characters, besides letters and digits, that mean nothing to a shell.
const unquoted = "-_./:,=@"

// ShellWord returns word, quoted if necessary so that a shell reads it as one unchanged argument.
func ShellWord(word string) string {
	special := func(r rune) bool {
		letter := r >= 'a' && r <= 'z' || r >= 'A' && r <= 'Z'
		return !letter && (r < '0' || r > '9') && !strings.ContainsRune(unquoted, r)
	}
	if word != "" && !strings.ContainsFunc(word, special) {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}
