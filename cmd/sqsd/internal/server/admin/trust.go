package admin

import (
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"os"
	"slices"
	"strings"

	"sqsd/node/topology/cluster"
)

// Trust decides which clients may read messages and manage the node while authentication is off. The admin endpoint, the console and the
// SQS endpoint share it. The zero value trusts only local clients.
type Trust struct {
	OpenAccess bool     // --open-access: remote clients are trusted like local ones
	WebOrigins []string // --web-origins: browsers may also address the node by their host names
}

// Trusts reports whether an unauthenticated request may read messages.
func (t Trust) Trusts(r *http.Request) bool {
	return isLocal(r) || (t.OpenAccess && !t.mayBeRebound(r))
}

// rule tells a client that is not trusted what to change.
func (t Trust) rule() string {
	if t.OpenAccess {
		return "a web page could have sent this request: address the node by its IP address or as localhost, " +
			"or add the origin of this URL to --web-origins"
	}
	return "this route accepts only local requests, unless the node runs with --open-access"
}

// isLocal reports whether a request both comes from and is addressed to this machine. That excludes proxied requests and DNS rebinding.
func isLocal(r *http.Request) bool {
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	return (isAtSocket(r) || cluster.IsLoopback(from)) && cluster.IsLoopback(hostName(r.Host)) &&
		r.Header.Get("X-Forwarded-For") == "" && r.Header.Get("Forwarded") == ""
}

// mayBeRebound reports whether a request may come from a web page whose owner has pointed its host name at this node. The browser then
// takes the node for the page's own site. Over TLS, the node's certificate would not match that name.
func (t Trust) mayBeRebound(r *http.Request) bool {
	return r.TLS == nil && isFromBrowser(r) && !t.isOwnName(hostName(r.Host))
}

// isFromBrowser also tests Accept-Language, because Firefox lets a page replace the User-Agent. Node.js sends Accept-Language too, but with
// Sec-Fetch-Mode alone. A browser sends that only with Sec-Fetch-Site, and a page can set neither.
func isFromBrowser(r *http.Request) bool {
	has := func(name string) bool { return len(r.Header.Values(name)) > 0 }
	hasLanguage := has("Accept-Language") && !has("Sec-Fetch-Mode")
	return hasLanguage || has("Origin") || has("Sec-Fetch-Site") || strings.HasPrefix(r.UserAgent(), "Mozilla/")
}

// privateDomains do not exist in the public DNS.
var privateDomains = []string{".localhost", ".local", ".internal", ".home.arpa"}

// isOwnName reports whether no stranger can control a host name. A name without a dot covers a container, which does not know the name of
// its machine.
func (t Trust) isOwnName(host string) bool {
	if _, err := netip.ParseAddr(host); err == nil || !strings.Contains(host, ".") {
		return true
	}

	isInDomain := func(domain string) bool { return strings.HasSuffix(host, domain) }
	isOfOrigin := func(origin string) bool {
		u, err := url.Parse(origin)
		return err == nil && u.Hostname() == host
	}
	machine, _ := os.Hostname() // empty if unknown
	return slices.ContainsFunc(privateDomains, isInDomain) || slices.ContainsFunc(t.WebOrigins, isOfOrigin) || strings.EqualFold(host, machine)
}

// hostName returns the header Host in lower case, without its port or brackets.
func hostName(host string) string { return strings.ToLower((&url.URL{Host: host}).Hostname()) }
