package jepsen

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"testing"

	"sqsd/jepsen/harness"
)

// childVariable makes the test binary serve as a process to start and kill.
const childVariable = "SQSD_JEPSEN_CHILD"

func TestMain(m *testing.M) {
	if os.Getenv(childVariable) != "" {
		fmt.Fprintln(os.Stderr, beChild(os.Args[1]))
		os.Exit(3)
	}
	code := m.Run()
	if err := os.RemoveAll(buildDir); err != nil {
		fmt.Fprintln(os.Stderr, err)
	}
	os.Exit(code)
}

// beChild serves health probes at an address until it is killed. It returns at once if the address is "exit".
func beChild(address string) error {
	if address == "exit" {
		return fmt.Errorf("told to exit")
	}
	http.HandleFunc("/health/ready", func(w http.ResponseWriter, _ *http.Request) { fmt.Fprintln(w, "ready") })
	return http.ListenAndServe(address, nil)
}

func withWaitLimit(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), harness.WaitLimit)
	t.Cleanup(cancel)
	return ctx
}
