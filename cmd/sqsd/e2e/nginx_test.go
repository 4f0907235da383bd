//go:build unix

package e2e

import (
	"fmt"
	"net/http"
	"os"
	"path"
	"path/filepath"
	"strings"
	"testing"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// nginxMain stands in for the distribution's nginx.conf. It runs one process, which writes only below its prefix.
const nginxMain = `daemon off; master_process off; pid nginx.pid; error_log stderr;
events {}
http {
	access_log off;
	client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; scgi_temp_path scgi; uwsgi_temp_path uwsgi;
	%s
}`

// startNginx starts nginx with the manual's configuration. The first of its three nodes is down, and the others are both p.
func startNginx(t *testing.T, p *process) *process {
	t.Helper()
	needProgram(t, "nginx")
	addresses, node := freeAddresses(t, 2), path.Base(p.endpoint)
	page := openRunbook(t, "deploy/nginx.conf").replacing(t,
		"listen 9324", "listen "+addresses[0], "192.0.2.1:9324", addresses[1], "192.0.2.2:9324", node, "192.0.2.3:9324", node)
	file := filepath.Join(page.home, "nginx.conf")
	must(t, os.WriteFile(file, fmt.Appendf(nil, nginxMain, page.text), 0o600))

	proxy := &spawn(t, "nginx", []string{"-p", page.home, "-c", file}, nil).process
	proxy.endpoint = "http://" + addresses[0]
	proxy.waitReady(t)
	return proxy
}

func TestNginxConfigurationServesClients(t *testing.T) {
	skipIfShort(t)
	p := startReady(t, 1, "--access", "enforce", "--trust-forwarded")
	key := p.addUser(t, "shop", "operator")
	proxy := startNginx(t, p)
	client := proxy.by(key)

	t.Run("queue URLs name the proxy", func(t *testing.T) {
		if url := createQueue(t, client, "signed"); *url != proxy.endpoint+"/000000000000/signed" {
			t.Errorf("the queue's URL is %s, and the proxy is at %s", *url, proxy.endpoint)
		}
	})
	t.Run("a long poll waits for the largest message", func(t *testing.T) {
		url := createQueue(t, client, "large")
		largest := strings.Repeat(`"`, 1<<20) // JSON doubles its size
		_, err := client.SendMessage(t.Context(), &sqs.SendMessageInput{QueueUrl: url, MessageBody: &largest, DelaySeconds: 1})
		must(t, err)

		out, err := client.ReceiveMessage(t.Context(), &sqs.ReceiveMessageInput{QueueUrl: url, WaitTimeSeconds: 20})
		must(t, err)
		if got := bodies(out.Messages); got != largest {
			t.Errorf("received %d bytes, want %d", len(got), len(largest))
		}
	})
	t.Run("a client cannot choose its address or scheme", func(t *testing.T) {
		for queue, c := range map[string]struct {
			condition string
			want      int
		}{
			"real":    {`"IpAddress": {"aws:SourceIp": "127.0.0.1"}`, http.StatusOK},
			"address": {`"IpAddress": {"aws:SourceIp": "10.0.0.0/8"}`, http.StatusForbidden},
			"scheme":  {`"Bool": {"aws:SecureTransport": "true"}`, http.StatusForbidden},
		} {
			createOpenQueue(t, client, queue, c.condition)
			if got := proxy.sendWithHeaders(t, queue, "X-Forwarded-For", "10.0.0.7", "X-Forwarded-Proto", "https"); got != c.want {
				t.Errorf("%s: status %d, want %d", c.condition, got, c.want)
			}
		}
	})
}
