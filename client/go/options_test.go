package kvd

import (
	"io/fs"
	"os"
	"path/filepath"
	"testing"
	"time"
)

func TestTheEnvironmentCountsOnlyWithoutEndpoints(t *testing.T) {
	t.Setenv("KVCTL_ENDPOINTS", " a:1, b:2\r\n")
	t.Setenv("KVCTL_CACERT", "ca.pem")
	t.Setenv("KVCTL_TIMEOUT", "2d")
	equal(t, must(Options{}.complete()), Options{
		Endpoints: []string{"a:1", "b:2"}, Timeout: 48 * time.Hour, TLS: &TLS{CAFile: "ca.pem"}})
	equal(t, must(Options{Endpoints: []string{"c:3"}}.complete()),
		Options{Endpoints: []string{"c:3"}, Timeout: 5 * time.Second})
}

func TestTheDefaultIsNotTakenForAClusterThatOnlyKvctlKnows(t *testing.T) {
	t.Setenv("KVCTL_ENDPOINTS", "")
	equal(t, must(Options{}.complete()).Endpoints, []string{"127.0.0.1:7400"})
	t.Setenv("KVCTL_CONTEXT", "production")
	fails(t, errorOf(Options{}.complete()), ErrInvalid, "set KVCTL_ENDPOINTS")
}

func TestATimeoutNeedsAUnitUnlessItIsNone(t *testing.T) {
	equal(t, must(parseTimeout("0")), -1)
	for _, text := range []string{"5", "-1s", "d", "soon"} {
		fails(t, errorOf(parseTimeout(text)), ErrInvalid, "is not a duration")
	}
}

func TestAnEndpointIsAHostAndAPort(t *testing.T) {
	for endpoint, words := range map[string]string{
		"http://a:1": "is a URL", "a:1,b:2": "is a list", "::1:7400": "needs brackets",
		"": "has no port", "a:": "has no port", "a:65536": "is not a port", "a:0": "port 0",
		":1": "host name", "1.2.3.999:1": "host name", "a b:1": "host name",
		"a.example.org:1": "not a loopback address",
	} {
		fails(t, checkEndpoint(endpoint, true), ErrInvalid, words)
	}
	for _, endpoint := range []string{"localhost:1", "[::1]:1", "127.0.0.2:1"} {
		equal(t, checkEndpoint(endpoint, true), nil)
	}
}

func TestAFileOfTLSIsReadAtOnce(t *testing.T) {
	file := filepath.Join(t.TempDir(), "ca.pem")
	open := func(files TLS) error { return errorOf(Open(ctx, Options{TLS: &files})) }
	fails(t, open(TLS{CAFile: file}), fs.ErrNotExist, file)
	equal(t, os.WriteFile(file, []byte("text"), 0o600), nil)
	fails(t, open(TLS{CAFile: file}), ErrInvalid, "not a PEM file")
	fails(t, open(TLS{CertFile: file}), ErrInvalid, "needs both")
}
