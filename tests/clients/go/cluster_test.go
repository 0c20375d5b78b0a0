package tests

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"syscall"
	"testing"

	"git.example.org/kvd.git/client/go/internal/testnode"
)

// A cluster is three nodes that can be killed one by one, which those of `kvd --dev` cannot.
type cluster struct {
	t         *testing.T
	file      string
	log       *os.File
	endpoints []string
	nodes     [3]*exec.Cmd
}

func startCluster(t *testing.T) *cluster {
	folder := t.TempDir()
	c := &cluster{t: t, file: filepath.Join(folder, "cluster.yaml")}
	text := "version: 1\ncluster: { name: history, partitions: 16 }\n" +
		fmt.Sprintf("defaults: { data_dir: '%s/${node}', http_listen: '' }\nnodes:\n", folder)
	for i := range c.nodes {
		c.endpoints = append(c.endpoints, testnode.Reserve())
		text += fmt.Sprintf("  - { name: n%d, address: '%s' }\n", i, c.endpoints[i])
	}
	c.check(os.WriteFile(c.file, []byte(text), 0o600))
	c.log = must(os.Create(filepath.Join(folder, "log")))
	t.Cleanup(func() {
		if c.check(c.log.Close()); t.Failed() {
			t.Logf("the nodes said:\n%s", must(os.ReadFile(c.log.Name())))
		}
	})
	for i := range c.nodes {
		c.start(i)
		t.Cleanup(func() { c.kill(i) })
	}
	return c
}

func (c *cluster) check(err error) {
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) start(node int) {
	c.nodes[node] = testnode.Command("--config", c.file, "--node", fmt.Sprint("n", node),
		"--log-level", "warn")
	c.nodes[node].Stderr = c.log
	c.check(c.nodes[node].Start())
}

func (c *cluster) signal(node int, signal syscall.Signal) {
	c.check(c.nodes[node].Process.Signal(signal))
}

func (c *cluster) kill(node int) {
	if c.nodes[node].ProcessState == nil {
		c.signal(node, syscall.SIGKILL)
		c.nodes[node].Wait()
	}
}
