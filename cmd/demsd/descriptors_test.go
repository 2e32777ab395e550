package main

import (
	"net"
	"strings"
	"testing"
)

// crowd opens more idle connections than the server has file descriptors. It checks that the server still serves a new
// client, and has not run out of descriptors.
func (s *lonelyServer) crowd(t *testing.T) {
	t.Helper()
	for range 300 {
		idle, err := net.Dial("tcp", s.http)
		if err != nil {
			t.Fatal(err)
		}
		defer idle.Close()
	}

	if err := s.get(); err != nil {
		t.Error(err)
	}
	log := readText(s.log)
	if !strings.Contains(log, "the limit on connections is reached") || strings.Contains(log, "too many open files") {
		t.Error("the connections were not limited")
	}
}

func TestFrontEndWithFewDescriptors(t *testing.T) {
	s := startLonely(t, "frontend")
	s.crowd(t)
	if !strings.Contains(readText(s.log), "raise ulimit -n\" frontend=fe1 connections=192 descriptors=256") {
		t.Error("the log does not name the limit")
	}
}
