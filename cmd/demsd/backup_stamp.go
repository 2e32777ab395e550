package main

import "github.com/prometheus/client_golang/prometheus"

// backupStamp returns a metric with the modification time of the file at path, which the backup job touches after each
// success. The front end relies on that file because only the job knows whether a backup was written to disk and copied
// to another machine.
func backupStamp(path string) prometheus.Collector {
	options := prometheus.GaugeOpts{
		Name: "dems_backup_success_timestamp_seconds",
		Help: "When this server last saved and copied a backup, in Unix time, or 0 if it has no backup yet. The time " +
			"comes from the --backup-stamp file.",
	}
	return prometheus.NewGaugeFunc(options, func() float64 { return float64(max(modTime(path).Unix(), 0)) })
}
