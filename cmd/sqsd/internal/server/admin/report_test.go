package admin

import (
	"reflect"
	"testing"
	"time"

	"github.com/go-json-experiment/json"

	"sqsd/cmd/sqsd/internal/server/auth"
	"sqsd/node/control/health"
	"sqsd/node/daemon"
)

// Nodes of different versions exchange these reports: see Report.
func TestReportJSONIsCompatibleAcrossVersions(t *testing.T) {
	const text = `{"messagesSetAside":4,"drained":true,"diskShort":true,"version":"v1.2.3","format":1,"started":"2026-03-01T09:14:07Z",` +
		`"clockAheadSeconds":-0.002,"diskFreeBytes":3,` +
		`"diskReserveBytes":2,"slowSyncSeconds":0.1,"maxConnections":10000,"maxFiles":65536,"sealKeys":"k1 of [k1 k2]",` +
		`"access":"enforce","signed":true,` +
		`"certificateExpires":"2026-04-01T00:00:00Z"`
	want := Report{
		Version: "v1.2.3", Format: 1, Started: time.Date(2026, 3, 1, 9, 14, 7, 0, time.UTC), ClockAhead: -0.002,
		DiskFree: 3, DiskReserve: 2, SyncP99: 0.1, Connections: 10_000, Files: 65_536, EncryptionKeys: "k1 of [k1 k2]",
		Report: daemon.Report{Report: health.Report{Dropped: 4, Drained: true}, LowDisk: true}, Access: auth.Enforce, Signed: true,
		CertificateExpires: time.Date(2026, 4, 1, 0, 0, 0, 0, time.UTC),
	}
	if got, err := json.Marshal(want); err != nil || string(got) != text+"}" {
		t.Errorf("written as %s, %v", got, err)
	}
	var got Report
	if err := json.Unmarshal([]byte(text+`,"later":1}`), &got); err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("read as %+v, %v", got, err)
	}
}
