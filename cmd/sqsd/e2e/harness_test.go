package e2e

import (
	"context"
	"log"
	"os"
	"testing"

	"sqsd/cmd/sqsd/internal/cli"
	"sqsd/jepsen/harness"
)

const waitLimit = harness.WaitLimit

// The documented exit codes.
const (
	exitOK     = 0
	exitFailed = 1
	exitUsage  = 2
)

// asServer is an environment variable. If its value is thisVersion, the test binary runs as sqsd, so that tests can send it signals.
const (
	asServer    = "TEST_AS_SQSD"
	thisVersion = "this"
)

// metadataName is the name of a data directory's metadata file.
const metadataName = "sqsd.json"

// buildDir holds the binaries that tests build.
var buildDir string

func TestMain(m *testing.M) {
	if os.Getenv(asServer) == thisVersion {
		cli.Main()
	}
	if address := os.Getenv(asAttacker); address != "" {
		attackForever(address, os.Args[1])
	}
	if address := os.Getenv(asTarget); address != "" {
		serveTarget(address, os.Args[1])
	}
	if os.Getenv("AWS_LAMBDA_RUNTIME_API") != "" {
		serveFunction()
	}
	var err error
	if buildDir, err = os.MkdirTemp("", "sqsd-e2e-"); err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(buildDir)
	m.Run()
}

// skipIfShort marks a test that builds a binary or takes more than two seconds.
func skipIfShort(t *testing.T) {
	t.Helper()
	if testing.Short() {
		t.Skip("slow")
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// shortDir is a new directory whose path leaves room for a socket's name.
func shortDir(t *testing.T) string {
	t.Helper()
	dir, err := os.MkdirTemp("", "sqsd")
	must(t, err)
	t.Cleanup(func() { must(t, os.RemoveAll(dir)) })
	return dir
}

func freeAddresses(t *testing.T, n int) []string {
	t.Helper()
	addresses, err := harness.FreeAddresses(n)
	must(t, err)
	return addresses
}

// eventually waits until a condition holds.
func eventually(t *testing.T, condition func() bool) {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), waitLimit)
	defer cancel()
	must(t, harness.Until(ctx, condition))
}
