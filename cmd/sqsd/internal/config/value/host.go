package value

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"net/url"
	"strconv"
	"strings"
)

// Host is the one form of the name or address of a machine, by which two are the same.
func Host(text string) string {
	text = strings.TrimSuffix(strings.ToLower(strings.Trim(text, "[]")), ".")
	if ip, err := netip.ParseAddr(text); err == nil {
		return ip.Unmap().String()
	}
	return text
}

// SameAddress says whether two addresses, as host:port, are the same.
func SameAddress(a, b string) bool { return address(a) == address(b) }

func address(text string) string {
	host, port, err := net.SplitHostPort(text)
	if err != nil {
		return text
	}
	return net.JoinHostPort(Host(host), strings.TrimLeft(port, "0"))
}

// URL reads the address of a server with its scheme. Capitals in its name mean nothing, nor do zeros before its port.
func URL(text string) (*url.URL, error) {
	u, err := url.Parse(text)
	if err != nil || u.Hostname() == "" || strings.ContainsAny(u.Host, "*,;!$&'()+=") {
		return nil, errors.New("must be a single URL, such as http://host:port")
	}
	u.Host = strings.ToLower(u.Host)
	if port := u.Port(); port != "" {
		n, err := strconv.ParseUint(port, 10, 16)
		if err != nil {
			return nil, fmt.Errorf("has port %s: the port must be at most 65535", port)
		}
		u.Host = strings.TrimSuffix(u.Host, port) + strconv.FormatUint(n, 10)
	}
	return u, nil
}

// Site reads scheme://host:port as browsers name it: in small letters, without a port that the scheme implies.
func Site(text string) (string, error) {
	text, err := Clean(text)
	if err != nil {
		return "", err
	}
	u, err := URL(strings.TrimSuffix(strings.ToLower(text), "/"))
	if err != nil || u.String() != u.Scheme+"://"+u.Host || strings.ContainsFunc(u.Host, func(r rune) bool { return r > '~' }) {
		return "", errors.New("must be a web origin, such as http://localhost:3000")
	}
	if u.Scheme == "http" && u.Port() == "80" || u.Scheme == "https" && u.Port() == "443" {
		u.Host = strings.TrimSuffix(u.Host, ":"+u.Port())
	}
	return u.String(), nil
}
