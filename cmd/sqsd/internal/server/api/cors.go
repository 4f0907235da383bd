package api

import (
	"fmt"
	"net/http"
	"slices"
	"strings"

	"sqsd/wire"
	"sqsd/wire/httpapi"
)

// AnyOrigin allows every CORS origin.
const AnyOrigin = "*"

// cors applies the CORS policy. With authentication every origin is allowed, as on AWS. Without it only Config.WebOrigins are, because
// any other site could send requests through the browser of a user who can reach this node.
func (e *Endpoint) cors(next http.Handler) http.Handler {
	isOpen := slices.Contains(e.cfg.WebOrigins, AnyOrigin)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		origin := httpapi.Field(r.Header, "Origin")
		isSigned := e.isSigned()
		switch {
		case origin != "" && (isSigned || isOpen || slices.Contains(e.cfg.WebOrigins, origin)):
			allowOrigin(w.Header(), r, origin)
			if r.Method == http.MethodOptions {
				return
			}
		case !isSigned && (isFromPage(r) || (r.Method == http.MethodGet && !e.cfg.Trusts(r))):
			http.Error(w, WebPagesDenied+": "+remedyFor(r), http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// WebPagesDenied starts the response to a request that a web page may have sent without permission.
const WebPagesDenied = "requests from web pages are denied"

// remedyFor says how a denied request can be served. --web-origins helps only a request that has an origin.
func remedyFor(r *http.Request) string {
	switch {
	case httpapi.Field(r.Header, "Origin") != "":
		return "enable authentication or add the origin to --web-origins"
	case isFromPage(r):
		return "this one has a browser's User-Agent or Sec-Fetch-Site header, and no Origin; send a POST, or enable authentication"
	}
	return fmt.Sprintf("a GET for the host %q may come from one; send a POST, address localhost without a proxy, "+
		"or run the node with --open-access or authentication", wire.Clip(r.Host))
}

// allowOrigin sets the CORS response headers, including those of a preflight request.
func allowOrigin(answer http.Header, r *http.Request, origin string) {
	answer.Set("Access-Control-Allow-Origin", origin)
	answer.Set("Vary", "Origin")
	answer.Set("Access-Control-Expose-Headers", "x-amzn-RequestId,x-amzn-ErrorType,x-amzn-query-error,Date")
	if r.Method == http.MethodOptions {
		answer.Set("Access-Control-Allow-Methods", "GET,POST")
		answer.Set("Access-Control-Allow-Headers", r.Header.Get("Access-Control-Request-Headers"))
		answer.Set("Access-Control-Max-Age", "7200")
	}
}

// isFromPage reports whether a web page may have sent a request. This endpoint serves no pages, so any Origin is another site. Browsers
// omit Origin from a GET, and also Sec-Fetch-Site over plain HTTP to another machine. Any browser's GET may then come from a page.
func isFromPage(r *http.Request) bool {
	switch httpapi.Field(r.Header, "Sec-Fetch-Site") {
	case "none": // the user typed the address
		return httpapi.Field(r.Header, "Origin") != ""
	case "":
		return httpapi.Field(r.Header, "Origin") != "" || (r.Method == http.MethodGet && strings.HasPrefix(r.UserAgent(), "Mozilla/"))
	}
	return true
}
