//go:build interop

package interop

import (
	"fmt"
	"net"
	"os"
	"os/exec"
	"slices"
	"testing"

	"sqsd/jepsen/harness"
)

// namespaceVariable is set in the process that rerunInNamespace starts.
const namespaceVariable = "TEST_IN_NAMESPACE"

// rerunInNamespace runs the test again in a new network namespace, from which a misconfigured SDK cannot reach AWS. The PID namespace
// ends that process's children with it.
func rerunInNamespace(t *testing.T) {
	t.Helper()
	isolate := []string{"--map-root-user", "--net", "--pid", "--mount-proc", "--kill-child"}
	if _, err := harness.Output("unshare", append(isolate, "ip", "link", "set", "lo", "up")...); err != nil {
		skip(t, fmt.Errorf("cannot create a network namespace: %w", err))
	}
	test := []string{ok(os.Executable())(t), "-test.v", "-test.run=^" + t.Name() + "$"}
	cmd := exec.CommandContext(t.Context(), "unshare", slices.Concat(isolate, test)...)
	cmd.Env = append(os.Environ(), namespaceVariable+"=1")
	cmd.Stdout, cmd.Stderr = t.Output(), t.Output()
	must(t, cmd.Run())
}

// startLoopback starts the loopback interface, and fails the test if any other could carry a packet. Some kernels put tunnel devices
// into every namespace, but leave them down.
func startLoopback(t *testing.T) {
	t.Helper()
	for _, i := range ok(net.Interfaces())(t) {
		if i.Flags&(net.FlagUp|net.FlagLoopback) == net.FlagUp {
			t.Fatalf("the network namespace has the interface %s, and must have only loopback", i.Name)
		}
	}
	ok(harness.Output("ip", "link", "set", "lo", "up"))(t)
}
