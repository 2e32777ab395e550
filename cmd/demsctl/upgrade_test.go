package main

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"dems/cluster"
)

func TestOldServersAreListed(t *testing.T) {
	for _, test := range []struct{ own, servers, want string }{
		{"0.8.0", "0.8.0 0.8.0", ""},
		{"0.8.0+new", "0.7.0+old 0.8.0+new 0.8.0+old", "n1 n3"},
		{"0.8.0", "0.10.0 0.10.0", ""},
		{"0.8.0", "0.8.0 0.10.0 0.9.1", "n1 n3"},
	} {
		var servers []cluster.Registration
		for i, version := range strings.Fields(test.servers) {
			servers = append(servers, cluster.Registration{ID: fmt.Sprint("n", i+1), Version: version})
		}
		text := describeOldServers(test.own, servers)
		got := strings.Join(regexp.MustCompile(`\bn\d\b`).FindAllString(text, -1), " ")
		if got != test.want || (text == "") != (test.want == "") {
			t.Errorf("demsctl %s with servers %s: want %q in:\n%s", test.own, test.servers, test.want, text)
		}
	}
}
