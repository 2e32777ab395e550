package batch

import (
	"context"

	"dems"
	"dems/frontend/rest/internal/api"
)

// Checker gives commands that the front end has made itself the checks of lines. It is not safe for concurrent use.
type Checker struct {
	By    dems.UserID
	Known dems.Catalogue
	Names api.Names

	decoder lineDecoder
	text    []byte
}

// Check returns the command that the user would get by sending this one in a batch, or the refusal of that line.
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

// IsRefusal reports whether an error is the definite answer to one command, after which later ones may go on.
func IsRefusal(err error) bool { return err != nil && !endsStream(err) }
