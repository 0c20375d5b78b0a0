package kvd

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"
)

const (
	defaultEndpoint = "127.0.0.1:7400"
	defaultTimeout  = 5 * time.Second
	century         = 36525 * 24 * time.Hour
)

// Options say where a cluster is. Without Endpoints, the fields that are unset come from the
// variables KVCTL_ENDPOINTS, KVCTL_CACERT, KVCTL_CERT, KVCTL_KEY and KVCTL_TIMEOUT.
type Options struct {
	// Endpoints are host:port, and are tried in this order. The default is 127.0.0.1:7400. A call
	// goes to the owner of its key if that is one of them, which saves a hop.
	Endpoints []string

	// Timeout limits a call whose context has no deadline, with connecting and all attempts. The
	// default is 5 s. A negative value means no limit.
	Timeout time.Duration

	// TLS is nil for plaintext.
	TLS *TLS

	// Insecure allows plaintext to other addresses than loopback.
	Insecure bool

	// OnAttempt is called after each attempt of a call, with the call's context. The call waits for
	// it, and several calls may run it at once. A panic is logged, and does not change the call.
	OnAttempt func(context.Context, Attempt)

	// ClusterID pins the cluster, by the id that `kvctl ping -o json` shows. By default the client
	// keeps to the cluster that it reaches first.
	ClusterID string

	// AcceptParts returns a large collection or string of the Redis port as an [Entry] with
	// HasParts and without a Value. By default a read, scan, watch or mirror that meets such a key
	// fails with [ErrHasParts], unless it leaves out the values.
	AcceptParts bool
}

// complete fills in what is unset.
func (o Options) complete() (Options, error) {
	if len(o.Endpoints) == 0 {
		if err := o.readEnvironment(); err != nil {
			return o, err
		}
	}
	o.Timeout = cmp.Or(o.Timeout, defaultTimeout)
	return o, nil
}

func (o *Options) readEnvironment() (err error) {
	if o.Endpoints, err = endpointsOfEnvironment(); err != nil {
		return err
	}
	files := TLS{os.Getenv("KVCTL_CACERT"), os.Getenv("KVCTL_CERT"), os.Getenv("KVCTL_KEY")}
	if o.TLS == nil && files != (TLS{}) {
		o.TLS = &files
	}
	if text := os.Getenv("KVCTL_TIMEOUT"); o.Timeout == 0 && text != "" {
		o.Timeout, err = parseTimeout(text)
	}
	return err
}

func endpointsOfEnvironment() ([]string, error) {
	if text := os.Getenv("KVCTL_ENDPOINTS"); text != "" {
		if endpoints := strings.Fields(strings.ReplaceAll(text, ",", " ")); len(endpoints) > 0 {
			return endpoints, nil
		}
		return nil, invalid("KVCTL_ENDPOINTS names no endpoint")
	}
	// The default would be another cluster than the one that kvctl talks to.
	for _, name := range []string{"KVCTL_CONTEXT", "KVCTL_CLUSTER_FILE"} {
		if os.Getenv(name) != "" {
			return nil, invalid("%s is set, which only kvctl reads; set KVCTL_ENDPOINTS", name)
		}
	}
	return []string{defaultEndpoint}, nil
}

func parseTimeout(text string) (time.Duration, error) {
	timeout, err := time.ParseDuration(text)
	if days, ok := strings.CutSuffix(text, "d"); ok {
		timeout, err = time.ParseDuration(days + "h")
		timeout = 24 * min(timeout, century/24)
	}
	if err != nil || strings.HasPrefix(text, "-") {
		return 0, invalid(
			"KVCTL_TIMEOUT: %q is not a duration (examples: 250ms, 5s, 10m, 2h, 7d)", text)
	}
	return cmp.Or(timeout, -1), nil
}

var hostName = regexp.MustCompile(`^([\w-]+\.)*[\w-]*[A-Za-z_][\w-]*\.?$`)

// checkEndpoint refuses what is not host:port, and with onlyLoopback every other machine.
func checkEndpoint(endpoint string, onlyLoopback bool) error {
	host, port, err := net.SplitHostPort(endpoint)
	number, portErr := strconv.ParseUint(port, 10, 16)
	ip, _ := netip.ParseAddr(host)
	switch {
	case strings.Contains(endpoint, "://"):
		return invalid("endpoint %q is a URL; "+
			"write host:port, without what is before and behind that", endpoint)
	case strings.Contains(endpoint, ","):
		return invalid("endpoint %q is a list; give each host:port by itself", endpoint)
	case strings.Count(endpoint, ":") > 1 && endpoint[0] != '[':
		return invalid(
			"endpoint %q needs brackets around its IPv6 address, like [fd00::3]:7400", endpoint)
	case err != nil || port == "":
		return invalid("endpoint %q has no port; write host:port, [v6]:port or name:port", endpoint)
	case portErr != nil:
		return invalid("endpoint %q: %q is not a port: 1..65535", endpoint, port)
	case number == 0:
		return invalid("endpoint %s: port 0 cannot be dialled", endpoint)
	case !ip.IsValid() && !hostName.MatchString(host):
		return invalid("endpoint %q does not begin with a host name or an address", endpoint)
	case onlyLoopback && !ip.IsLoopback() && !strings.EqualFold(host, "localhost"):
		return invalid("%s is not a loopback address, and without TLS keys and values can be "+
			"read on the way; give a CA (Options.TLS), or allow plaintext (Options.Insecure)",
			endpoint)
	}
	return nil
}
