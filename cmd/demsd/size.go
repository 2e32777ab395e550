package main

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/dustin/go-humanize"

	"dems/node"
)

// byteSize is the value of --city-log-max-size. It accepts sizes such as 500MB, 1.5 GiB and 64k.
type byteSize int64

func (s *byteSize) Type() string { return "size" }

func (s *byteSize) String() string { return humanize.IBytes(uint64(*s)) }

func (s *byteSize) Set(text string) error {
	size, err := humanize.ParseBytes(text)

	// The library drops commas, and would take 1,5 GB for 15 GB.
	if err != nil || size > math.MaxInt64 || strings.Contains(text, ",") {
		return errors.New("specify a size, such as 500MB or 1.5GiB")
	}
	if size < node.MinCityLogBytes {
		return fmt.Errorf("the minimum size is %s", humanize.IBytes(node.MinCityLogBytes))
	}

	*s = byteSize(size)
	return nil
}
