package harness

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"time"
)

// WaitLimit bounds a wait for something that must happen. A busy machine may take ten times as long as an idle one.
const WaitLimit = 2 * time.Minute

// PollInterval is the pause between two checks of a condition.
const PollInterval = 20 * time.Millisecond

// TooSlow reports whether took exceeds a limit that holds only on an idle machine. TEST_TIME_LIMITS enables such limits.
func TooSlow(took, limit time.Duration) bool {
	return os.Getenv("TEST_TIME_LIMITS") != "" && took > limit
}

// Until polls a condition until it holds or ctx ends.
func Until(ctx context.Context, condition func() bool) error {
	for !condition() {
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-time.After(PollInterval):
		}
	}
	return nil
}

// WaitReady waits until the node at an endpoint URL reports that it is ready. The node need not be listening yet.
func WaitReady(ctx context.Context, client *http.Client, endpoint string) error {
	ctx, cancel := context.WithTimeout(ctx, WaitLimit)
	defer cancel()

	var last error
	if err := Until(ctx, func() bool {
		_, last = Get(client, endpoint+"/health/ready")
		return last == nil
	}); err != nil {
		return fmt.Errorf("%s is not ready: %w: %w", endpoint, err, last)
	}
	return nil
}

// Get returns the body of a response, which must have status 200.
func Get(client *http.Client, url string) ([]byte, error) {
	resp, err := client.Get(url)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()

	body, err := io.ReadAll(resp.Body)
	if err == nil && resp.StatusCode != http.StatusOK {
		err = fmt.Errorf("status %d: %.200s", resp.StatusCode, body)
	}
	return body, err
}
