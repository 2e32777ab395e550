package sheets

import (
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/pflag"

	"dems/internal/importing/sheet"
)

func addEncodingFlag(flags *pflag.FlagSet) {
	flags.String(sheet.FlagEncoding, "",
		"`name` of the encoding to use if a text file is not UTF-8, such as windows-1252 or macintosh (Mac Roman)")
}

// explainEncoding adds the complete command for each answer if err asks for the encoding of the file at path. It returns
// any other error unchanged.
func explainEncoding(err error, path string, commandLine []string) error {
	unknown, asks := errors.AsType[*sheet.EncodingError](err)
	if !asks {
		return err
	}

	lines := []string{fmt.Sprintf("%s: %v. Nothing was sent.", sourceName(path), unknown.Problem())}
	for _, answer := range unknown.Problem().Answers {
		lines = append(lines, "", "This command "+answer.Why+":", withFlags(commandLine, []sheet.Flag{answer}))
	}
	return errors.New(strings.Join(lines, "\n"))
}
