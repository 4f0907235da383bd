package value

import (
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"
)

// URL parses a server's URL. It lowercases the host and strips leading zeros from the port.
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

// Origin parses a web origin and returns it as browsers send it: scheme://host:port in lowercase, without the scheme's default port.
func Origin(text string) (string, error) {
	text, err := Clean(text)
	if err != nil {
		return "", err
	}

	u, err := URL(strings.TrimSuffix(strings.ToLower(text), "/"))
	if err != nil || u.String() != u.Scheme+"://"+u.Host || strings.ContainsFunc(u.Host, func(r rune) bool { return r > '~' }) {
		return "", errors.New("must be a web origin, such as http://localhost:3000")
	}

	if (u.Scheme == "http" && u.Port() == "80") || (u.Scheme == "https" && u.Port() == "443") {
		u.Host = strings.TrimSuffix(u.Host, ":"+u.Port())
	}
	return u.String(), nil
}
