package caller

import (
	"encoding/json"
	"errors"
	"net/url"
)

// Pages decodes each page of a list and passes it to read, until read fails. The path must have a query.
func Pages[Page any](c *Conn, path, token string, read func(Page) error) error {
	for after := ""; ; {
		var body json.RawMessage
		if err := c.Ask(Get(path+after, token), &body); err != nil {
			return err
		}

		var page Page
		var cursor struct{ Next string }
		if err := errors.Join(json.Unmarshal(body, &page), json.Unmarshal(body, &cursor)); err != nil {
			return err
		}
		if err := read(page); err != nil || cursor.Next == "" {
			return err
		}
		after = "&after=" + url.QueryEscape(cursor.Next)
	}
}
