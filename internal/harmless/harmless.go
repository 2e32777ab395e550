// Package harmless marks errors that have the status of a server failure, but also occur on a healthy cluster. Load
// shedding is an example. The alarm counts every server failure that is not marked, so a cause that nobody has thought of
// raises it.
package harmless

import "errors"

type marked struct{ error }

func (m marked) Unwrap() error { return m.error }

// Mark returns err with a mark. Its text and its code stay the same. It returns nil if err is nil.
func Mark(err error) error {
	if err == nil {
		return nil
	}
	return marked{err}
}

// Is reports whether err wraps an error that Mark has returned.
func Is(err error) bool {
	_, isMarked := errors.AsType[marked](err)
	return isMarked
}
