package e2e

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"
)

func TestRecipesWork(t *testing.T) {
	skipIfShort(t)
	python := pythonWithBoto3(t)
	for _, c := range []struct {
		page, heading string
		follow        func(*testing.T, recipe)
	}{
		{"start/queues.md", "Send a message", followFirstMessage},
		{"use/recipes/fifo.md", "Ordered processing with a FIFO queue", followFIFO},
		{"use/recipes/retries.md", "Retries and dead letters", followRetries},
		{"use/recipes/schedule.md", "Schedule a job", followSchedule},
		{"use/recipes/priority.md", "Tenants and job priority", followPriority},
		{"use/recipes/rate-limit.md", "Call a rate-limited API", followRateLimit},
		{"use/recipes/fan-out.md", "Fan-out to several services", followFanOut},
	} {
		t.Run(filepath.Base(c.page), func(t *testing.T) {
			t.Parallel()
			c.follow(t, openRecipe(t, python, c.page, c.heading))
		})
	}
}

func followFirstMessage(t *testing.T, r recipe) {
	r.save(t, "producer.py", 1)
	r.consume(t, 2).wantPrinted(t, r.step(t, 3))
}

func followFIFO(t *testing.T, r recipe) {
	r.run(t, 1)
	r.save(t, "orders.py", 2)
	c := r.consume(t, 3)
	c.wantPrinted(t, r.step(t, 4))
	c.stop()
	wantParts(t, r.run(t, 5), "alice: bad coupon")
	r.waitFor(t, "sqsd queue peek orders.fifo | grep 'bad coupon'")
}

func followRetries(t *testing.T, r recipe) {
	c := r.consume(t, 1)
	wantSpan(t, c.wantPrinted(t, r.step(t, 2)), 2*time.Second)
	r.waitFor(t, "sqsd queue peek charges-failed | grep 'bad card'")
	c.stop()
	wantParts(t, r.run(t, 3), "bad card")
	r.waitFor(t, "sqsd queue peek charges | grep 'bad card'")
}

func followSchedule(t *testing.T, r recipe) {
	needProgram(t, "curl")
	r.run(t, 1)
	r.save(t, "reminders.py", 2)
	c := r.consume(t, 3)
	c.wantPrinted(t, r.step(t, 4))
	r.want(t, "sqsd queue peek reminders --state delayed", exitOK, "end the trial")
	r.run(t, 5)
	c.wantPrinted(t, r.step(t, 4)+r.step(t, 6))
}

func followPriority(t *testing.T, r recipe) {
	r.save(t, "reports.py", 1)
	r.consume(t, 2).wantPrinted(t, r.step(t, 3))
}

func followRateLimit(t *testing.T, r recipe) {
	wantSpan(t, r.consume(t, 1).wantPrinted(t, r.step(t, 2)), 2*time.Second)
}

func followFanOut(t *testing.T, r recipe) {
	r.run(t, 1)
	r.save(t, "payments.py", 2)
	r.consume(t, 3).wantPrinted(t, r.step(t, 4))
	r.consume(t, 5).wantPrinted(t, r.step(t, 6))
}

func TestRoleRecipeWorks(t *testing.T) {
	skipIfShort(t)
	needProgram(t, "openssl")
	r := recipe{openRunbook(t, "use/recipes/role.md"), "Try a role without Kubernetes"}
	r.link(t, "python", pythonWithBoto3(t))
	server := start(t, append(r.serverArgs(t, r.step(t, 1)), "--data-dir", r.home+"/data")...)
	server.waitReady(t)
	r.runbook = r.replacing(t, "http://127.0.0.1:9324", server.endpoint)
	r.save(t, "issuer.py", 2)
	r.run(t, 3)
	r.save(t, "checkout.py", 4)
	r.want(t, r.step(t, 5)+"\n"+r.quote(t, r.heading, "queue purge"), exitFailed, strings.TrimSpace(r.step(t, 6)), "AccessDenied")
}

func TestObjectEventsAreForwarded(t *testing.T) {
	skipIfShort(t)
	needProgram(t, "curl")
	r := openRecipe(t, pythonWithBoto3(t), "use/recipes/object-events.md", "Start the forwarder")
	address := freeAddresses(t, 1)[0]
	host, port, _ := strings.Cut(address, ":")
	r.runbook = r.replacing(t, `("127.0.0.1", 8080)`, `("`+host+`", `+port+`)`)

	r.save(t, "forwarder.py", 1)
	r.consume(t, 2)

	const event = `{"Records": [{"eventSource": "minio:s3", "awsRegion": "", "eventName": "s3:ObjectCreated:Put"}]}`
	r.waitFor(t, "curl --fail --noproxy '*' --data '"+event+"' http://"+address)

	const forwarded = `{"Records": [{"eventSource": "aws:s3", "awsRegion": "us-east-1", "eventName": "ObjectCreated:Put"}]}`
	r.launch(t, "python consumer.py uploads").wantPrinted(t, "done: "+forwarded+"\n")
}

func TestExampleApplicationRuns(t *testing.T) {
	skipIfShort(t)
	r := openRunbook(t, "use/example.md")
	script := exec.CommandContext(t.Context(), "sh", "-ec", r.block(t, "Run it", 1))
	script.Dir = "../../.."
	// The script needs the developer's Go settings, but must not read an AWS profile.
	script.Env = append(os.Environ(), "SQSD="+r.home+"/bin/sqsd", asServer+"="+thisVersion,
		"AWS_PROFILE=", "AWS_CONFIG_FILE="+os.DevNull, "AWS_IGNORE_CONFIGURED_ENDPOINT_URLS=false", "AWS_EC2_METADATA_DISABLED=true")
	printed, err := script.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %s", err, printed)
	}
	// The backoff's jitter decides the order of the lines.
	wantParts(t, string(printed), strings.Split(strings.TrimSpace(withoutTimes(r.block(t, "Run it", 2))), "\n")...)
}

// recipe is a section of the manual, in a terminal that is set up as the guide to queues says.
type recipe struct {
	runbook
	heading string
}

func openRecipe(t *testing.T, python, page, heading string) recipe {
	guide := openRunbook(t, "start/queues.md")
	server := start(t, guide.serverArgs(t, guide.block(t, "Set up", 1))...)
	guide = guide.replacing(t, "http://127.0.0.1:9324", server.endpoint)
	exports := strings.TrimPrefix(guide.block(t, "Set up", 2), ". .venv/bin/activate\n") // the link to python replaces that
	guide = guide.with(strings.Fields(strings.ReplaceAll(exports, "export ", ""))...)
	guide.link(t, "python", python)
	recipe{guide, "Write a consumer"}.save(t, "consumer.py", 1)
	return recipe{guide.turnTo(t, page), heading}
}

// step returns a code block, counted from 1.
func (r recipe) step(t *testing.T, number int) string { return r.block(t, r.heading, number) }

func (r recipe) run(t *testing.T, number int) string { return r.follow(t, r.heading, number) }

func (r recipe) save(t *testing.T, name string, number int) {
	wantParts(t, r.section(t, r.heading).Prose, "`"+name+"`")
	must(t, os.WriteFile(filepath.Join(r.home, name), []byte(r.step(t, number)), 0o600))
}

// recipeConsumer is a running script, such as consumer.py.
type recipeConsumer struct {
	printed *output
	stop    func()
}

// consume runs a block, and leaves its last command running.
func (r recipe) consume(t *testing.T, number int) recipeConsumer {
	commands := strings.Split(strings.TrimSpace(r.step(t, number)), "\n")
	last := len(commands) - 1
	r.want(t, strings.Join(commands[:last], "\n"), exitOK)
	return r.launch(t, commands[last])
}

// launch starts a command, which runs until the test ends.
func (r recipe) launch(t *testing.T, command string) recipeConsumer {
	printed := newOutput()
	sh := exec.Command("sh", "-c", "exec "+command)
	sh.Dir, sh.Env, sh.Stdout, sh.Stderr = r.home, r.env, printed, printed
	must(t, sh.Start())
	stop := func() {
		_ = sh.Process.Kill()
		_ = sh.Wait()
	}
	t.Cleanup(func() {
		stop()
		t.Logf("the consumer printed:\n%s", printed)
	})
	return recipeConsumer{printed, stop}
}

// wantPrinted checks that the output starts with a page's sample, apart from the times. It returns the output.
func (c recipeConsumer) wantPrinted(t *testing.T, sample string) string {
	t.Helper()
	eventually(t, func() bool { return strings.Count(c.printed.String(), "\n") >= strings.Count(sample, "\n") })
	printed := c.printed.String()
	if !strings.HasPrefix(withoutTimes(printed), withoutTimes(sample)) {
		t.Fatalf("the page expects:\n%s", sample)
	}
	return printed
}

var lineTime = regexp.MustCompile(`(?m)^\d\d:\d\d:\d\d `)

func withoutTimes(text string) string { return lineTime.ReplaceAllString(text, "") }

// wantSpan checks the time between the first and the last line of a consumer's output.
func wantSpan(t *testing.T, printed string, least time.Duration) {
	t.Helper()
	times := lineTime.FindAllString(printed, -1)
	first, err := time.Parse(time.TimeOnly+" ", times[0])
	must(t, err)
	last, err := time.Parse(time.TimeOnly+" ", times[len(times)-1])
	must(t, err)
	if span := last.Sub(first).Abs(); span < least { // negative across midnight
		t.Errorf("the deliveries took %v, want at least %v", span, least)
	}
}
