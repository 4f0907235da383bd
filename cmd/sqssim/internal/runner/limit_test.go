package runner

import (
	"errors"
	"os/exec"
	"testing"
	"time"
)

func TestEndlessLoopIsAFailureButASignalIsAnInterruption(t *testing.T) {
	if _, err := exec.LookPath("sh"); err != nil {
		t.Skip(err)
	}
	for script, caught := range map[string]bool{"while :; do :; done": true, "kill $$": false} {
		failure, err := ExecLimited(t.Context(), exec.Command("sh", "-c", script), 100*time.Millisecond)
		if errors.Is(failure, ErrOverLimit) != caught || (err == nil) != caught {
			t.Errorf("%s: got the failure %v and the interruption %v", script, failure, err)
		}
	}
}
