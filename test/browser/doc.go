// Package browser tests the console in Chromium, against real processes.
package browser
