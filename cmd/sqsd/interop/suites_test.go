//go:build interop

package interop

import (
	"context"
	"flag"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"sqsd/cmd/sqsd/interop/install"
)

var watermill = flag.Bool("watermill", false, "run Watermill's test suite")

// results matches the line with which each test ends.
var results = regexp.MustCompile(`(?m)^ *--- (PASS|FAIL|SKIP): .*`)

// TestGoCloudSuite runs the SNS tests of Go Cloud from its module: the conformance tests with envelopes and with raw delivery, and FIFO
// topics. With -record they call a server instead of replaying AWS's responses. They name their own region and account.
func TestGoCloudSuite(t *testing.T) {
	t.Parallel()
	suite{
		module: "gocloud", pkg: "gocloud.dev/pubsub/awssnssqs",
		server: []string{"--region", "us-east-2", "--account", "456752665576"},
		flags:  []string{"-record", "-test.run", "^(TestConformanceSNSTopic|TestConformanceSNSTopicRaw|TestFIFO)$"},
		passes: []string{"TestConformanceSNSTopic", "TestConformanceSNSTopicRaw", "TestFIFO/TestSNSTopic"},
	}.run(t)
}

// TestWatermillSuite runs Watermill's generic tests on its SNS publisher and subscriber. It uses their short size, as watermill-aws does:
// at full size one subscriber must delete 10,000 messages in turn within 45 seconds, which depends on the disk.
func TestWatermillSuite(t *testing.T) {
	if !*watermill {
		t.Skip(`"make watermill" runs it`)
	}
	suite{
		module: "watermill", pkg: ".", sources: []string{"watermill/suite_test.go"},
		flags:  []string{"-test.short", "-test.parallel", "4"},
		passes: []string{"TestPubSub"},
	}.run(t)
}

// suite is a Go package with a library's tests.
type suite struct {
	module  string // the directory that pins it
	pkg     string
	sources []string
	server  []string // flags of sqsd
	flags   []string // of the test binary
	passes  []string // tests that must run, so that a renamed one is noticed
}

// run compiles the tests and runs them against a server of their own, in an empty directory: they may write files.
func (s suite) run(t *testing.T) {
	t.Helper()
	began := time.Now()
	dir := ready(t, install.Module(s.module), s.module)
	installed := time.Since(began)
	var log string
	defer func() {
		all, skipped := len(results.FindAllString(log, -1)), strings.Count(log, "--- SKIP: ")
		ran(t, installed, time.Since(began)-installed, fmt.Sprintf("%d tests and subtests, %d skipped", all, skipped))
	}()
	must(t, install.Copy(dir, s.sources...))
	ctx, cancel := context.WithTimeout(t.Context(), sessionTime)
	defer cancel()
	work := t.TempDir()
	compile := []string{"go", "test", "-c", "-vet=off", "-o", filepath.Join(work, "suite.test"), s.pkg}
	if out, err := install.Command(ctx, dir, compile).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	server := startServer(t, slices.Concat(signed(t), s.server)...)
	cmd := install.Command(ctx, work, append([]string{"./suite.test", "-test.v"}, s.flags...))
	// The SDK cannot add a CA bundle to Go Cloud's recording HTTP client, and fails if it is given one.
	cmd.Env = append(environment(work, server), "AWS_CA_BUNDLE=")
	out, err := cmd.CombinedOutput()
	if log = string(out); err != nil {
		t.Fatalf("%v: %s", err, log)
	}
	t.Logf("\n%s", strings.Join(results.FindAllString(log, -1), "\n"))
	for _, name := range s.passes {
		if !strings.Contains(log, "--- PASS: "+name+" ") {
			t.Errorf("%s did not run: %s", name, log)
		}
	}
}
