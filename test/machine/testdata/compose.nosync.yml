# Adapts the nodes to a busy machine. The seccomp profile makes their syncs succeed immediately.
# See skipSyncs in ../compose_test.go.

x-node: &node
  security_opt: ["seccomp=test/machine/testdata/nosync.json"]
  healthcheck: {interval: 20s} # each check starts a process, which costs more than an idle node does

services:
  n1: *node
  n2: *node
  n3: *node
  n4: *node
