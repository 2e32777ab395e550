package target

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"dems/cluster"
)

const (
	// commandTimeout bounds one command of the container engine. A restart waits 20 s for the node
	// to end before it kills it: as long as docker-compose.yml gives nodes to hand leadership over.
	commandTimeout = 50 * time.Second
	// outputTimeout bounds reading a command's output after it has exited, which can take seconds on a busy machine.
	outputTimeout = 15 * time.Second
	// shown is the output format for docker ps. A container is a node if its command contains the word "node", and the
	// name of its service is then the node's ID.
	shown = `{{.ID}}|{{.Label "com.docker.compose.service"}}|{{.Command}}|{{.Ports}}`
)

// commands maps each action to the arguments for docker.
var commands = map[Action][]string{
	Kill: {"kill"}, Start: {"start"}, Restart: {"restart", "-t", "20"}, Pause: {"pause"}, Resume: {"unpause"},
}

// Compose is a cluster of containers that compose brought up. It goes by the labels that every
// version of compose gives containers, and asks the engine through the command docker.
type Compose struct {
	project string
	nodes   map[cluster.NodeID]string // the IDs of their containers
	ports   string                    // the project's published ports, as docker ps prints them
}

// OpenCompose returns the cluster of a compose project. Its containers exist, but need not run.
func OpenCompose(ctx context.Context, project string) (*Compose, error) {
	c := &Compose{project: project, nodes: make(map[cluster.NodeID]string)}
	filter := "label=com.docker.compose.project=" + project
	listed, err := docker(ctx, "ps", "--all", "--no-trunc", "--filter", filter, "--format", shown)
	if err != nil {
		return nil, err
	}
	for line := range strings.Lines(listed) {
		fields := strings.Split(strings.TrimSpace(line), "|")
		if len(fields) != 4 {
			return nil, fmt.Errorf("unexpected output from docker ps: %q; use a newer demsctl", line)
		}
		if slices.Contains(strings.Fields(strings.Trim(fields[2], `"`)), "node") {
			c.nodes[cluster.NodeID(fields[1])] = fields[0]
		}
		c.ports += fields[3] + " "
	}
	if len(c.nodes) == 0 {
		return nil, fmt.Errorf("no container of compose project %q runs demsd node; make up starts a cluster, and "+
			"docker ps --all --format '{{.Label \"com.docker.compose.project\"}}' lists the projects", project)
	}
	return c, nil
}

func (c *Compose) Description() string {
	return fmt.Sprintf("%d nodes in containers, compose project %s", len(c.nodes), c.project)
}

func (c *Compose) Nodes() []cluster.NodeID { return slices.Sorted(maps.Keys(c.nodes)) }

// Serves implements Cluster. Every endpoint on this machine has to lead to a port that the project
// publishes. Ports of other machines cannot be checked from here.
func (c *Compose) Serves(endpoints []string) error {
	for _, endpoint := range endpoints {
		if port, local := localPort(endpoint); local && !strings.Contains(c.ports, ":"+port+"->") {
			return fmt.Errorf("%s is not a front end of compose project %s, which is reached at these ports of this "+
				"machine: %s; pass one of them as --endpoint", endpoint, c.project, strings.TrimSpace(c.ports))
		}
	}
	return nil
}

// Do implements Cluster. A killed container stays down until the action Start.
func (c *Compose) Do(ctx context.Context, action Action, id cluster.NodeID) error {
	node, known := c.nodes[id]
	if !known {
		return unknownNode(id, c.Nodes())
	}
	_, err := docker(ctx, slices.Concat(commands[action], []string{node})...)
	return err
}

// ActedAt returns when the engine first killed or paused the node id after since. Do cannot tell, because the command docker
// takes about as long as an election, partly before the signal and partly after it.
func (c *Compose) ActedAt(ctx context.Context, id cluster.NodeID, since time.Time) (time.Time, error) {
	events, err := docker(ctx, "events", "--since", since.Format(time.RFC3339Nano), "--until", time.Now().Format(time.RFC3339Nano),
		"--filter", "container="+c.nodes[id], "--filter", "event=kill", "--filter", "event=pause", "--format", "{{.TimeNano}}")
	if err != nil {
		return time.Time{}, err
	}

	first, _, _ := strings.Cut(events, "\n")
	nanoseconds, err := strconv.ParseInt(first, 10, 64)
	if err != nil {
		return time.Time{}, fmt.Errorf("docker events shows no time at which %s was killed or paused", id)
	}
	return time.Unix(0, nanoseconds), nil
}

// Heal implements Cluster.
func (c *Compose) Heal(ctx context.Context) error { return heal(ctx, c) }

// docker runs one command of the container engine and returns its standard output.
func docker(ctx context.Context, arguments ...string) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, commandTimeout)
	defer cancel()
	command := exec.CommandContext(ctx, "docker", arguments...)
	command.WaitDelay = outputTimeout
	output, err := command.Output()
	if err == nil {
		return string(output), nil
	}
	if exit, ok := errors.AsType[*exec.ExitError](err); ok {
		err = fmt.Errorf("%w: %s", err, strings.TrimSpace(string(exit.Stderr)))
	}
	if ctx.Err() != nil {
		err = fmt.Errorf("it did not finish in time (%w)", context.Cause(ctx))
	}
	return "", fmt.Errorf("docker %s: %w; look at docker info and docker ps --all", strings.Join(arguments, " "), err)
}
