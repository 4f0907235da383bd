package api

import (
	"os"
	"regexp"
	"testing"
	"time"

	"sqsd/node/replica"
	"sqsd/wire"
)

func TestLoadBalancerTimeoutsExceedLongestRequest(t *testing.T) {
	text, err := os.ReadFile("../../../../../docs/deploy/haproxy.cfg")
	if err != nil {
		t.Fatal(err)
	}
	timeouts := regexp.MustCompile(`(?m)^\s*timeout (?:client|server) (\S+)`).FindAllStringSubmatch(string(text), -1)
	if len(timeouts) < 2 {
		t.Fatalf("found the timeouts %q, want one for clients and one for servers", timeouts)
	}
	const slowBody = 20 * time.Second // see "Slow clients" in docs/reference/capacity-rules.md
	c := replica.DefaultConfig()
	for _, line := range timeouts {
		timeout, err := time.ParseDuration(line[1])
		if err != nil {
			t.Fatal(err)
		}
		for _, req := range []wire.Request{&wire.PublishRequest{}, &wire.ReceiveMessageRequest{}, &wire.DeleteMessageRequest{}} {
			if longest := c.LongestRequest(req) + slowBody; longest >= min(timeout, writeTimeout) {
				t.Errorf("%s can take %v, but the proxy has %q, and the server a write timeout of %v", req.Action(), longest, line[0], writeTimeout)
			}
		}
	}
}
