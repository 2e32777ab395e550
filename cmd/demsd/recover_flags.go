package main

import (
	"errors"
	"fmt"
	"strconv"
	"time"

	"github.com/spf13/cobra"

	"dems/internal/program/commandline"
	"dems/node/offline"
)

// checkRecoverFlags checks that the flags of demsd recover specify one source, and what to do with it.
func checkRecoverFlags(command *cobra.Command, request *offline.Request, to string) error {
	isArchive := request.Backups != "" || request.Log != ""
	switch {
	case isArchive && request.DataDir != "":
		return usageError{errors.New("pass either --data-dir (or DEMSD_DATA_DIR), or --backups and --log")}
	case !isArchive && (request.FindSpans || request.History != ""):
		return usageError{errors.New("--check and --history need --backups and --log")}
	case !isArchive && request.DataDir == "":
		return usageError{errors.New("--data-dir is required, or else --backups and --log")}
	case !isArchive:
		return required("to")(command, nil)
	case !request.FindSpans:
		return required("backups", "log", "to")(command, nil)
	case to != "":
		return usageError{errors.New("--check writes nothing, so omit --to")}
	}
	return required("backups", "log")(command, nil)
}

// parseCut reads the value of --before. An age, such as 10m, counts from now.
func parseCut(text string, now time.Time) (offline.Cut, error) {
	// Digits are decimal even after leading zeros, which the indexes in the names of log files have.
	index, err := strconv.ParseUint(text, 10, 64)
	if err != nil {
		index, err = strconv.ParseUint(text, 0, 64) // such as 1_000, which every numeric flag accepts
	}
	if err == nil {
		if index == 0 {
			return offline.Cut{}, errors.New("--before 0 would omit everything: pass the index that recover prints")
		}
		return offline.Cut{Index: index}, nil
	}

	if _, err := commandline.ParseMoment(text, now); err != nil {
		return offline.Cut{}, fmt.Errorf("--before %q is neither an index nor a time: %w", text, err)
	}
	return offline.Cut{Time: func(zone *time.Location) time.Time {
		moment, _ := commandline.ParseMoment(text, now.In(zone)) // whether text is valid doesn't depend on the zone
		return moment
	}}, nil
}
