package config

import (
	"log/slog"
	"slices"
	"strings"
	"testing"
)

func TestEmptyVariableIsUnsetUnlessItNamesAServerKeysOrAccess(t *testing.T) {
	var rejected []string
	for _, name := range Names(New().Flags) {
		t.Run(name, func(t *testing.T) {
			t.Setenv(variable(name), "")
			switch s, err := parseSettings(nil); {
			case err != nil && strings.HasPrefix(err.Error(), variable(name)+" is empty"):
				rejected = append(rejected, name)
			case err != nil || s.Flags.Changed(name):
				t.Errorf("the setting is not unset: %v", err)
			}
		})
	}
	if want := slices.Sorted(slices.Values(neverEmpty)); !slices.Equal(rejected, want) || !slices.Contains(rejected, "encryption-keys") {
		t.Errorf("%q must not be empty, want %q", rejected, want)
	}
}

func TestMisspeltVariableIsRejected(t *testing.T) {
	for name, meant := range map[string]string{
		"SQSD_ENCRYPTION_KEY": "SQSD_ENCRYPTION_KEYS", "SQSD_SEAL_KEY": "SQSD_ENCRYPTION_KEYS", "SQSD_DATADIR": "SQSD_DATA_DIR",
		"SQSD_CREDENTIALS_FILE": "SQSD_CREDENTIALS", "SQSD_ACESS": "SQSD_ACCESS", "sqsd_tls_certs": "SQSD_TLS_CERT",
	} {
		t.Run(name, func(t *testing.T) {
			t.Setenv(name, "x")
			if _, err := parseSettings(nil); err == nil || !strings.Contains(err.Error(), name+": rename it to "+meant+" ") {
				t.Errorf("got %v, want a reference to %s", err, meant)
			}
		})
	}
}

func TestVariableOfARemovedSettingIsRejectedEvenBesideItsSuccessor(t *testing.T) {
	t.Setenv("SQSD_SEAL_KEYS", "/keys")
	for _, args := range [][]string{nil, {"--encryption-keys", "/keys"}} {
		if _, err := parseSettings(args); err == nil || !strings.Contains(err.Error(), "SQSD_SEAL_KEYS: rename it to SQSD_ENCRYPTION_KEYS") {
			t.Errorf("%q: got %v", args, err)
		}
	}
}

// An entry point may pass its own variable to a flag.
func TestMisspeltVariableIsAcceptedIfAFlagOverridesIt(t *testing.T) {
	t.Setenv("SQSD_QUEUE_FILE", "queues.yaml")
	_, err := parseSettings([]string{"--queues", "queues.yaml"})
	must(t, err)
}

func TestOtherVariablesDoNotStopTheServer(t *testing.T) {
	for entry, warns := range map[string]bool{
		"SQSD_VERSION=0.9.0": true, "SQSD_HOST=a": true, "SQSD_HOME=/srv": true, "SQSD_PID=1": true, "SQSD_PORT=9324": true,
		"SQSD_ADMIN=http://a": false, "SQSDATA=/data": false,

		// Kubernetes has the services sqsd, sqsd-peers and sqsd-admin.
		"SQSD_SERVICE_HOST=a": false, "SQSD_SERVICE_PORT_SQS=9324": false, "SQSD_PORT=tcp://a:1": false, "SQSD_PORT_1_TCP_PORT=1": false,
		"SQSD_PEERS_PORT=tcp://a:1": false, "SQSD_PEERS_PORT_7000_TCP=tcp://a:7000": false, "SQSD_ADMIN_PORT=tcp://a:1": false,
	} {
		t.Run(entry, func(t *testing.T) {
			name, text, _ := strings.Cut(entry, "=")
			t.Setenv(name, text)
			s, err := parseSettings(nil)
			must(t, err)

			log := &strings.Builder{}
			s.WarnUnknownVariables(slog.New(slog.NewTextHandler(log, nil)))
			if strings.Contains(log.String(), "variable="+name+"\n") != warns {
				t.Errorf("the log says %q", log)
			}
		})
	}
}

func TestRejectedVariableIsNotReportedAsIgnored(t *testing.T) {
	t.Setenv("SQSD_ENCRYPTION_KEY", "x")
	s := New()
	err := s.Complete()

	log := &strings.Builder{}
	s.WarnUnknownVariables(slog.New(slog.NewTextHandler(log, nil)))
	if err == nil || strings.Contains(log.String(), "SQSD_ENCRYPTION_KEY") {
		t.Errorf("got %v, and the log says %q", err, log)
	}
}
