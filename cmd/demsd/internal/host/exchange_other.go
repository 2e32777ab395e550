//go:build !linux

package host

import "errors"

func exchangeNames(_, _ string) error { return errors.ErrUnsupported }

func isMountPoint(string) bool { return false }
