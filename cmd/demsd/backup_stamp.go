package main

import "github.com/prometheus/client_golang/prometheus"

// backupStamp returns the metric with the time of a file that the job of backups touches. Only that job knows
// whether a backup has reached the disk and the other machine.
func backupStamp(path string) prometheus.Collector {
	options := prometheus.GaugeOpts{
		Name: "dems_backup_success_timestamp_seconds",
		Help: "When this server last saved and copied a backup, in Unix time, or 0 if it has no backup yet. The time " +
			"comes from the --backup-stamp file.",
	}
	return prometheus.NewGaugeFunc(options, func() float64 { return float64(max(modTime(path).Unix(), 0)) })
}
