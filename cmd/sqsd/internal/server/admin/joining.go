package admin

import (
	"net/http"
	"strings"
)

// The parts of a [JoinWait] error. The CLI recognizes the error by WaitsToJoin, so that text must not change.
const (
	WaitsToJoin = "this node is running, but waits to join its cluster"
	JoinAdvice  = "leave it running, and run sqsd doctor on a member: without a quorum, start the nodes that are down, or run sqsd recover " +
		"there if their data is lost; if no member responds, check --join, --peers and the network"
)

// JoinWait is the error of admin requests to a node that waits for an ID. They were not executed.
type JoinWait struct{ Why string }

// Error implements error.
func (j JoinWait) Error() string { return WaitsToJoin + ": " + j.Why + "\n  " + JoinAdvice }

// ParseJoinWait recognizes a JoinWait in the body of a response.
func ParseJoinWait(body string) (JoinWait, bool) {
	line, _, _ := strings.Cut(body, "\n")
	why, ok := strings.CutPrefix(line, WaitsToJoin+": ")
	return JoinWait{why}, ok
}

// SetJoinWait records why the node waits to join its cluster. An empty reason ends the wait.
func (o *Server) SetJoinWait(why string) { o.joinWait.Store(&JoinWait{why}) }

// unlessJoining rejects the requests that need a cluster while the node waits to join one.
func (o *Server) unlessJoining(h http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		path := r.URL.Path
		aboutProcess := path == "/metrics" || strings.HasPrefix(path, "/health/") || strings.HasPrefix(path, "/debug/")
		if wait := o.joinWait.Load(); wait != nil && wait.Why != "" && !aboutProcess {
			http.Error(w, wait.Error(), http.StatusServiceUnavailable)
			return
		}
		h.ServeHTTP(w, r)
	})
}
