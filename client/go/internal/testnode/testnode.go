//go:build linux

// Package testnode runs kvd for tests.
package testnode

import (
	"bufio"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// Command returns a command that runs $KVD_BIN, or the kvd in PATH, and dies with the test.
func Command(arguments ...string) *exec.Cmd {
	command := exec.Command(cmp.Or(os.Getenv("KVD_BIN"), "kvd"), arguments...)
	command.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return command
}

// Reserve returns an address on loopback that refuses connections, and that only a node of this
// process will listen on. The next port, for a node's peers, is reserved too.
func Reserve() string {
	for {
		if port, err := bind(0); err != nil {
			panic(err)
		} else if _, err := bind(port + 1); err == nil {
			return fmt.Sprint("127.0.0.1:", port)
		}
	}
}

// bind takes a free port until the process ends, and then shares it with whoever names it.
func bind(port int) (int, error) {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err != nil {
		return 0, err
	}
	loopback := &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}, Port: port}
	if err := syscall.Bind(socket, loopback); err != nil {
		return 0, cmp.Or(err, syscall.Close(socket))
	}
	bound, err := syscall.Getsockname(socket)
	if err != nil {
		return 0, err
	}
	return bound.(*syscall.SockaddrInet4).Port,
		syscall.SetsockoptInt(socket, syscall.SOL_SOCKET, syscall.SO_REUSEADDR, 1)
}

// RunWithDev runs tests while `kvd --dev` serves at $KVCTL_ENDPOINTS, and returns their exit code.
func RunWithDev(tests func() int) int {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "KVCTL_") {
			os.Unsetenv(name)
		}
	}
	address, log := Reserve(), &strings.Builder{}
	dev := Command("--dev", "--listen", address)
	dev.Stderr = log
	output, err := dev.StdoutPipe()
	if err = cmp.Or(err, dev.Start()); err != nil {
		fmt.Fprintf(os.Stderr, "start kvd: %v; put it into PATH, or set KVD_BIN\n", err)
		return 1
	}
	if !bufio.NewScanner(output).Scan() { // Its first line comes when it serves.
		fmt.Fprintf(os.Stderr, "kvd --dev has ended: %v\n%s", dev.Wait(), log)
		return 1
	}
	defer dev.Wait()
	defer dev.Process.Signal(syscall.SIGTERM)
	os.Setenv("KVCTL_ENDPOINTS", address)
	return tests()
}
