package cluster

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"strconv"
	"strings"

	"sqsd/node/topology"
)

// CanonicalHost returns the canonical form of a host name or IP address.
func CanonicalHost(text string) string {
	text = strings.TrimSuffix(strings.ToLower(strings.Trim(text, "[]")), ".")
	if ip, err := netip.ParseAddr(text); err == nil {
		return ip.Unmap().String()
	}
	return text
}

// SameAddress reports whether two host:port addresses have the same canonical form.
func SameAddress(a, b string) bool { return canonicalAddress(a) == canonicalAddress(b) }

func canonicalAddress(text string) string {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return text
	}
	return net.JoinHostPort(CanonicalHost(host), strings.TrimLeft(port, "0"))
}

// CheckAddress returns an error unless address is a host:port that peers can dial.
func CheckAddress(address string) error {
	host, port, err := net.SplitHostPort(address)
	if n, numeric := strconv.ParseUint(port, 10, 16); err != nil || numeric != nil || n == 0 || host == "" {
		return errors.New("must be host:port")
	}

	if len(address) > topology.MaxAddress || strings.ContainsAny(host, " /,=") {
		return errors.New("has an invalid host name")
	}
	return nil
}

// IsLoopback reports whether host always refers to the local machine.
func IsLoopback(host string) bool {
	host = strings.ToLower(host)
	if ip, err := netip.ParseAddr(strings.Trim(host, "[]")); err == nil && ip.Unmap().IsLoopback() {
		return true
	}
	return host == "localhost" || strings.HasSuffix(host, ".localhost")
}

// ParseAddresses parses a list of the form "host:port,host:port".
func ParseAddresses(list string) (all []string, err error) {
	for address := range strings.SplitSeq(list, ",") {
		address = strings.TrimSpace(address)
		if err := CheckAddress(address); err != nil {
			return nil, fmt.Errorf("%q %w", address, err)
		}
		all = append(all, address)
	}
	return all, nil
}
