package kvd

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
)

// TLS has the paths of PEM files. They are read for each new connection, so they may be renewed at
// any time.
type TLS struct {
	CAFile   string // The trusted authorities. Empty: those of the system.
	CertFile string // The client's certificate, for mutual TLS.
	KeyFile  string // Its private key.
}

// certificates keeps the last files that could be read.
type certificates struct {
	files TLS
	last  atomic.Pointer[tls.Config]
}

func newCertificates(files TLS) (*certificates, error) {
	if (files.CertFile == "") != (files.KeyFile == "") {
		return nil, invalid("a client certificate needs both its certificate and its key file")
	}
	c := &certificates{files: TLS{resolve(files.CAFile), resolve(files.CertFile),
		resolve(files.KeyFile)}}
	config, err := c.files.read()
	c.last.Store(config)
	return c, err
}

// resolve expands ~, and makes a path independent of the working directory.
func resolve(path string) string {
	if home, err := os.UserHomeDir(); err == nil && strings.HasPrefix(path, "~/") {
		return home + path[1:]
	}
	if folder, err := os.Getwd(); err == nil && path != "" && !filepath.IsAbs(path) {
		return folder + string(filepath.Separator) + path
	}
	return path
}

// current returns a configuration that the caller may change.
func (c *certificates) current() *tls.Config {
	// A pipe delivers its content once, and a second read may block.
	if isRegular(c.files.CAFile) && isRegular(c.files.CertFile) && isRegular(c.files.KeyFile) {
		if config, err := c.files.read(); err == nil {
			c.last.Store(config)
		}
	}
	return c.last.Load().Clone()
}

func isRegular(path string) bool {
	info, err := os.Stat(path)
	return path == "" || err == nil && info.Mode().IsRegular()
}

func (t TLS) read() (*tls.Config, error) {
	var pems [3][]byte
	for i, path := range []string{t.CAFile, t.CertFile, t.KeyFile} {
		var err error
		if pems[i], err = readPEM(path); err != nil {
			return nil, err
		}
	}
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if t.CAFile != "" {
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(pems[0]) {
			return nil, invalid("read %s: it has no certificate; give that of the CA", t.CAFile)
		}
	}
	if t.CertFile != "" {
		pair, err := tls.X509KeyPair(pems[1], pems[2])
		if err != nil {
			return nil, invalid("read %s and %s: %w", t.CertFile, t.KeyFile, err)
		}
		config.Certificates = []tls.Certificate{pair}
	}
	return config, nil
}

func readPEM(path string) ([]byte, error) {
	if path == "" {
		return nil, nil
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, invalid("read %s: %w", path, errors.Unwrap(err))
	}
	if !bytes.Contains(text, []byte("-----BEGIN ")) {
		return nil, invalid("read %s: not a PEM file (no -----BEGIN line)", path)
	}
	return bytes.TrimPrefix(text, []byte("\uFEFF")), nil
}
