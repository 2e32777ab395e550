package main

import "github.com/prometheus/client_golang/prometheus"

// backupStamp returns the metric with the time of a file that the job of backups touches. Only that job knows
// whether a backup has reached the disk and the other machine.
func backupStamp(path string) prometheus.Collector {
	options := prometheus.GaugeOpts{
		Name: "dems_backup_success_timestamp_seconds",
		Help: "Unix time at which this server's last backup was saved and copied, according to the --backup-stamp file; " +
			"0 if there is no backup yet.",
	}
	return prometheus.NewGaugeFunc(options, func() float64 { return float64(max(touched(path).Unix(), 0)) })
}
