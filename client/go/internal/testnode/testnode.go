//go:build linux

// Package testnode runs kvd for tests.
package testnode

import (
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"strings"
	"syscall"
)

// Program returns $KVD_BIN, or the name of the kvd in PATH.
func Program() string { return cmp.Or(os.Getenv("KVD_BIN"), "kvd") }

// Reserve returns an address on loopback that refuses connections until the process ends.
func Reserve() string {
	socket, err := syscall.Socket(syscall.AF_INET, syscall.SOCK_STREAM|syscall.SOCK_CLOEXEC, 0)
	if err == nil {
		err = syscall.Bind(socket, &syscall.SockaddrInet4{Addr: [4]byte{127, 0, 0, 1}})
	}
	bound, nameErr := syscall.Getsockname(socket)
	if err := cmp.Or(err, nameErr); err != nil {
		panic(err)
	}
	return fmt.Sprint("127.0.0.1:", bound.(*syscall.SockaddrInet4).Port)
}

// RunWithDev runs tests while `kvd --dev` serves at $KVCTL_ENDPOINTS, and returns their exit code.
func RunWithDev(tests func() int) int {
	for _, variable := range os.Environ() {
		if name, _, _ := strings.Cut(variable, "="); strings.HasPrefix(name, "KVCTL_") {
			os.Unsetenv(name)
		}
	}
	dev, log := exec.Command(Program(), "--dev", "--listen", "127.0.0.1:0"), &strings.Builder{}
	dev.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL} // It dies with the test.
	dev.Stderr = log
	output, err := dev.StdoutPipe()
	if err = cmp.Or(err, dev.Start()); err != nil {
		fmt.Fprintf(os.Stderr, "start kvd: %v; put it into PATH, or set KVD_BIN\n", err)
		return 1
	}
	var address string
	if _, err := fmt.Fscanln(output, &address); err != nil { // The line comes when it serves.
		dev.Process.Signal(syscall.SIGTERM)
		fmt.Fprintf(os.Stderr, "kvd --dev has printed no address: %v\n%s", cmp.Or(dev.Wait(), err), log)
		return 1
	}
	defer dev.Wait()
	defer dev.Process.Signal(syscall.SIGTERM)
	os.Setenv("KVCTL_ENDPOINTS", address)
	return tests()
}
