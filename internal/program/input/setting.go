package input

import (
	"net/netip"
	"net/url"
	"os"
	"strings"
)

// Setting returns the value of a flag or a variable without spaces and quotes around it, and with the home directory
// for a leading ~/, which neither env files nor --flag=~/path expand.
//
// The name of an existing file stays as it is. A node whose directory is called "data\r" must not start with an empty
// one.
func Setting(value string) string {
	clean := Unquote(value)

	if strings.HasPrefix(clean, "~/") && !exists("~") {
		home, err := os.UserHomeDir()
		if err == nil {
			clean = home + clean[1:]
		}
	}

	if clean != value && exists(value) {
		return value
	}
	return clean
}

// HasStrayCR reports whether a setting contains a CR that belongs neither to a CRLF nor to the name of an existing file
// or directory. It comes from $BASE/n1 in a script with CRLF, or from an env file whose lines end with CR alone.
func HasStrayCR(value string) bool {
	end := strings.LastIndexByte(value, '\r') + 1
	if end == 0 || strings.HasPrefix(value[end:], "\n") {
		return false
	}

	restOfName, _, _ := strings.Cut(value[end:], "/")
	return !exists(value[:end] + restOfName)
}

// Arguments trims the arguments of a program. In a script with CRLF, the last one ends with CR, or is
// a CR of its own. Names of existing files stay as they are, and --flag=value is left to the flag.
func Arguments(given []string) []string {
	arguments := make([]string, 0, len(given))

	for i, argument := range given {
		trimmed := Trim(argument)
		assigns := strings.HasPrefix(argument, "-") && strings.Contains(argument, "=")

		switch {
		case trimmed == argument || assigns || exists(argument):
			arguments = append(arguments, argument)
		case argument != "\r" || i < len(given)-1:
			arguments = append(arguments, trimmed)
		}
	}
	return arguments
}

func exists(path string) bool {
	_, err := os.Lstat(path)
	return err == nil
}

// Variable returns a variable of the environment as it is, or "" if it is blank. It also finds the first
// variable of an env file with a byte order mark, which has become part of the name.
func Variable(getenv func(string) string, name string) string {
	for _, value := range []string{getenv(name), getenv(byteOrderMark + name)} {
		if Setting(value) != "" {
			return value
		}
	}
	return ""
}

// URL completes an address without a scheme: with http on loopback, else with https, so that tokens
// never cross a network in the clear by default. It returns any other text as it is.
func URL(address string) string {
	parsed, err := url.Parse("//" + address)
	if err != nil || parsed.Hostname() == "" || strings.Contains(address, ":/") || strings.Contains(address, "//") {
		return address
	}

	ip, _ := netip.ParseAddr(parsed.Hostname())
	if ip.IsLoopback() || strings.EqualFold(parsed.Hostname(), "localhost") {
		return "http://" + address
	}
	return "https://" + address
}
