package api

import (
	"net/http"
	"slices"
	"strings"
)

// AnyOrigin stands for the pages of all sites.
const AnyOrigin = "*"

// pages lets web pages call as far as they may: where callers have to sign, those of all sites, as at AWS; else those of the sites in
// Config.WebOrigins. Any other could have the browser of somebody who can reach this node carry out what it likes.
func (e *Endpoint) pages(next http.Handler) http.Handler {
	isSigned := e.cfg.SQS.Verifier != nil
	isOpen := isSigned || slices.Contains(e.cfg.WebOrigins, AnyOrigin)
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		origin := r.Header.Get("Origin")
		switch {
		case origin != "" && (isOpen || slices.Contains(e.cfg.WebOrigins, origin)):
			if letRead(w.Header(), r, origin); r.Method == http.MethodOptions {
				return
			}
		case !isSigned && (isFromPage(r) || r.Method == http.MethodGet && !e.cfg.Trusts(r)):
			http.Error(w, "web pages may not call, unless callers have to sign or --web-origins has their site", http.StatusForbidden)
			return
		}
		next.ServeHTTP(w, r)
	})
}

// letRead has the browser show the answer to the page. Before a page sends what a form could not, the browser asks by OPTIONS whether
// it may.
func letRead(answer http.Header, r *http.Request, origin string) {
	answer.Set("Access-Control-Allow-Origin", origin)
	answer.Set("Vary", "Origin")
	answer.Set("Access-Control-Expose-Headers", "x-amzn-RequestId,x-amzn-ErrorType,x-amzn-query-error,Date")
	if r.Method == http.MethodOptions {
		answer.Set("Access-Control-Allow-Methods", "GET,POST")
		answer.Set("Access-Control-Allow-Headers", r.Header.Get("Access-Control-Request-Headers"))
		answer.Set("Access-Control-Max-Age", "7200")
	}
}

// isFromPage says whether a page may have sent a request. No page is served here, so whatever names an origin comes from another site. For
// a GET browsers leave that out, and for plain HTTP to another machine also the site: then any browser may have been told by a page.
func isFromPage(r *http.Request) bool {
	switch r.Header.Get("Sec-Fetch-Site") {
	case "none": // somebody has typed the address
		return r.Header.Get("Origin") != ""
	case "":
		return r.Header.Get("Origin") != "" || r.Method == http.MethodGet && strings.HasPrefix(r.UserAgent(), "Mozilla/")
	}
	return true
}
