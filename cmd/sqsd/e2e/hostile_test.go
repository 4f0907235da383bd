package e2e

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"math"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/aws/aws-sdk-go-v2/service/sqs"
)

// attackTime makes the test a measurement: ATTACK_TIME=10s go test -count=1 -v -run UnderAttack ./cmd/sqsd/e2e
func attackTime() time.Duration {
	d, _ := time.ParseDuration(os.Getenv("ATTACK_TIME"))
	return d
}

// connectionLimit returns the connection limit of the server under attack. Attackers exceed it.
func connectionLimit() int {
	if attackTime() > 0 {
		return 200
	}
	return 20
}

// attack is the behaviour of an unauthenticated client on one connection, until that is closed.
type attack struct {
	name   string
	attack func(conn net.Conn)
}

var attacks = []attack{
	{"idle connections", func(conn net.Conn) { io.Copy(io.Discard, conn) }},
	{"slow headers", func(conn net.Conn) { drip(conn, "POST / HTTP/1.1\r\nHost: x\r\n", "X-A: a\r\n") }},
	{"slow bodies", func(conn net.Conn) {
		drip(conn, "POST / HTTP/1.1\r\nHost: x\r\nContent-Length: 8000000\r\n\r\n"+strings.Repeat("a", 1<<20), "a")
	}},
	{"endless chunks", func(conn net.Conn) {
		drip(conn, "POST / HTTP/1.1\r\nHost: x\r\nTransfer-Encoding: chunked\r\n\r\n", "1000;x=y\r\n"+strings.Repeat("a", 0x1000)+"\r\n")
	}},
	{"deep JSON", func(conn net.Conn) {
		repeat(conn, "X-Amz-Target: AmazonSQS.SendMessage\r\n", `{"a":`+strings.Repeat("[", 50_000))
	}},
	{"many parameters", func(conn net.Conn) {
		repeat(conn, "Content-Type: application/x-www-form-urlencoded\r\n", "Action=SendMessage"+strings.Repeat("&a=b", 10_000))
	}},
	{"names of queues that do not exist", func(conn net.Conn) {
		repeat(conn, "X-Amz-Target: AmazonSQS.GetQueueUrl\r\n", fmt.Sprintf(`{"QueueName":"none-%p"}`, conn))
	}},
}

// pace is the interval between an attacker's writes on a connection, because it shares the CPU with the server.
const pace = 50 * time.Millisecond

// drip sends one text, and then another repeatedly.
func drip(conn net.Conn, first, then string) {
	for _, err := io.WriteString(conn, first); err == nil; _, err = io.WriteString(conn, then) {
		time.Sleep(pace)
	}
}

// repeat sends the same request repeatedly.
func repeat(conn net.Conn, header, body string) {
	for answers := bufio.NewReader(conn); ; time.Sleep(pace) {
		if _, err := fmt.Fprintf(conn, "POST / HTTP/1.1\r\nHost: x\r\n%sContent-Length: %d\r\n\r\n%s", header, len(body), body); err != nil {
			return
		}
		resp, err := http.ReadResponse(answers, nil)
		if err != nil {
			return
		}
		io.Copy(io.Discard, resp.Body)
	}
}

// asAttacker is an environment variable with the address for the test binary to attack. The first argument names the attack.
const asAttacker = "TEST_AS_ATTACKER"

// startAttack attacks a server with more connections than it allows, and returns a function that stops the attack. Real attackers use their
// own machines, so it runs a separate process at the lowest CPU priority. With an empty name, that process only generates background load.
func startAttack(t *testing.T, address, name string) (end func()) {
	t.Helper()
	cmd := exec.Command("nice", "-n", "19", os.Args[0], name)
	cmd.Env = append(os.Environ(), asAttacker+"="+address)
	must(t, cmd.Start())
	return func() {
		must(t, cmd.Process.Kill())
		_ = cmd.Wait()
	}
}

// attackForever opens connections to a server, and reopens each when it is closed.
func attackForever(address, name string) {
	i := slices.IndexFunc(attacks, func(a attack) bool { return a.name == name })
	if i < 0 {
		backgroundLoad()
	}
	for range connectionLimit() + connectionLimit()/5 {
		go func() {
			for {
				if conn, err := net.Dial("tcp", address); err == nil {
					attacks[i].attack(conn)
					conn.Close()
				}
			}
		}()
	}
	select {}
}

// backgroundLoad keeps the CPU and the network stack busy.
func backgroundLoad() {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		panic(err)
	}
	for range 2 * runtime.NumCPU() {
		go func() {
			if conn, err := net.Dial("tcp", l.Addr().String()); err == nil {
				for piece := make([]byte, 1<<20); err == nil; _, err = conn.Write(piece) {
				}
			}
		}()
	}
	for {
		if conn, err := l.Accept(); err == nil {
			go io.Copy(io.Discard, conn)
		}
	}
}

// customer is a well-behaved client.
type customer struct {
	*sqs.Client
	url  *string
	sent int
}

// work sends and reads for a while, at least ten times, and returns the 99th percentile of the request latency.
func (c *customer) work(t *testing.T) time.Duration {
	t.Helper()
	var took []time.Duration
	for start := time.Now(); len(took) < 20 || time.Since(start) < attackTime(); {
		began := time.Now()
		send(t, c.Client, c.url, strconv.Itoa(c.sent))
		c.sent++
		sent := time.Now()
		_, err := c.GetQueueAttributes(t.Context(), &sqs.GetQueueAttributesInput{QueueUrl: c.url})
		must(t, err)
		took = append(took, sent.Sub(began), time.Since(sent))
	}
	slices.Sort(took)
	return took[int(math.Ceil(0.99*float64(len(took))))-1]
}

func TestClientIsServedUnderAttack(t *testing.T) {
	skipIfShort(t)
	file := filepath.Join(t.TempDir(), "keys.ini")
	must(t, os.WriteFile(file, []byte(keysFile), 0o600))
	p := startChild(t, "--data-dir", t.TempDir(), "--shards", "2", "--credentials", file, "--max-connections", strconv.Itoa(connectionLimit()),
		"--admin-listen", "127.0.0.1:0")
	p.waitReady(t)
	worker := &customer{Client: p.as("AKIAWORKER", "wJalrXUtnFEMI/K7MDENG", "")}
	worker.url = createQueue(t, worker.Client, "q")
	address := strings.TrimPrefix(p.endpoint, "http://")
	t.Logf("%-35s p99 %v", "in peace", worker.work(t))
	end := startAttack(t, address, "")
	normal := worker.work(t)
	end()
	t.Logf("%-35s p99 %v", "beside a busy program", normal)
	for _, a := range attacks {
		end := startAttack(t, address, a.name)
		p.waitBusy(t)
		p99 := worker.work(t)
		end()
		t.Logf("%-35s p99 %v, %d MB", a.name, p99, p.peakMemory(t)>>20)
		if attackTime() > 0 && p99 > 2*normal {
			t.Errorf("%s make a client wait", a.name)
		}
	}
	if most := p.peakMemory(t); most > 512<<20 {
		t.Errorf("the server took %d MB of memory", most>>20)
	}
	wantCounters(t, worker.Client, worker.url, worker.sent, 0)
}

func TestLongPollsOfOneClientDoNotStarveOtherClients(t *testing.T) {
	p, _ := startSigned(t, "--max-connections", strconv.Itoa(connectionLimit()))
	worker := p.as("AKIAWORKER", "wJalrXUtnFEMI/K7MDENG", "")
	queue := createQueue(t, worker, "q")
	ctx, cancel := context.WithCancel(t.Context())
	var pollers sync.WaitGroup
	defer pollers.Wait()
	defer cancel()
	greedy := p.as("ASIAVISITOR", "visit", "token/+=", func(o *sqs.Options) { o.RetryMaxAttempts = 1 })
	for range 2 * connectionLimit() {
		pollers.Go(func() {
			_, _ = greedy.ReceiveMessage(ctx, &sqs.ReceiveMessageInput{QueueUrl: queue, WaitTimeSeconds: 20})
		})
	}
	p.admin(t).waitHealth(t, "/metrics", func(_ int, metrics string) bool {
		return regexp.MustCompile(`(?m)^sqsd_requests_shed_total{reason="client"} [1-9]`).MatchString(metrics)
	})
	for range 5 {
		wantCounters(t, worker, queue, 0, 0)
	}
	p.waitLog(t, "the client exceeds its share of concurrent requests")
}

// waitBusy waits until attackers hold all connection slots.
func (c *child) waitBusy(t *testing.T) {
	t.Helper()
	before := ""
	c.admin(t).waitHealth(t, "/metrics", func(_ int, metrics string) bool {
		full := regexp.MustCompile(`(?m)^sqsd_connections_full_total .*`).FindString(metrics)
		before = cmp.Or(before, full)
		return full != before
	})
}

// peakMemory returns the process's peak memory, or 0 if the OS does not report it.
func (c *child) peakMemory(t *testing.T) int {
	t.Helper()
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", c.PID()))
	if m := regexp.MustCompile(`VmHWM:\s+(\d+) kB`).FindSubmatch(status); m != nil {
		kilobytes, err := strconv.Atoi(string(m[1]))
		must(t, err)
		return kilobytes << 10
	}
	return 0
}
