package batch

import (
	"context"

	"dems"
	"dems/frontend/rest/internal/api"
)

// Checker validates commands that the front end has built itself, for an import, exactly as if they had arrived as
// lines of a batch stream. It is not safe for concurrent use.
type Checker struct {
	By    dems.UserID
	Known dems.Catalogue
	Names api.Names

	decoder lineDecoder
	text    []byte
}

// Check encodes command as a line from the user c.By, and parses that line again. It returns the parsed command, or the
// error that the line would get.
func (c *Checker) Check(ctx context.Context, command *dems.Command) (dems.Command, error) {
	c.text = append(append(c.text[:0], `{"op":"`...), command.Op.String()...)
	c.text = command.AppendMembers(append(c.text, '"'), command.Op.Parameters()|command.Extensions())
	c.text = append(c.text, '}')

	request, err := c.decoder.decode(c.text)
	if err != nil {
		return dems.Command{}, err
	}

	request.By, request.Key = c.By.String(), command.Key
	return api.Parse(ctx, &c.Known, c.Names, request)
}

// IsRefusal reports whether err definitely rejects a single command, so that later commands may still be executed.
func IsRefusal(err error) bool { return err != nil && !endsStream(err) }
