package settings

import (
	"errors"
	"log/slog"
	"reflect"
	"strings"
	"testing"

	"sqsd/node/disk"
	"sqsd/node/disk/memdisk"
	"sqsd/node/task/goroutine"
)

var (
	// protected is a server's settings, and bare is what remains of them without any flag.
	protected = Settings{
		Account: "111111111111", Region: "eu-west-1", Access: Enforced, Keys: []string{"a", "b"}, ActiveKey: "a", DedupKey: "a",
	}
	bare = Local{
		Settings: Settings{Account: "000000000000", Region: "us-east-1", Access: Unsigned, ActiveKey: NoKey},
		Unset:    []string{AccessFlag, AccountFlag, RegionFlag},
	}
)

func withKeys(l Local, active string, keys ...string) Local {
	l.Keys = keys
	l.ActiveKey = active
	l.DedupKey = keys[0]
	return l
}

func forgetting(l Local, keys ...string) Local {
	l.ForgottenKeys = keys
	return l
}

func startSingle(log disk.Store, own Local, hasData bool) (*Agreement, error) {
	a := New(Settings{}, goroutine.Runtime{}, slog.New(slog.DiscardHandler))
	a.Configure(func(l *Local) { *l = own })
	return a, a.Open(Config{Self: 1, Log: log, IsSingleNode: true, HasData: hasData, Wake: func() {}})
}

// logOf returns the log of a single-node server that has run with the given settings.
func logOf(t *testing.T, s Settings) disk.Store {
	t.Helper()
	log := memdisk.Open(func(func()) {}).Log
	if _, err := startSingle(log, Local{Settings: s}, false); err != nil {
		t.Fatal(err)
	}
	return log
}

func TestSingleNodeKeepsTheStoredValuesOfUnsetFlags(t *testing.T) {
	a, err := startSingle(logOf(t, protected), withKeys(bare, "a", "a", "b"), true)
	if v := a.View(); err != nil || !reflect.DeepEqual(v.Settings, protected) || len(v.Mismatches()) > 0 {
		t.Errorf("got %+v with the mismatches %q and the error %v", v.Settings, v.Mismatches(), err)
	}
}

func TestExplicitFlagsReplaceStoredValues(t *testing.T) {
	log := logOf(t, protected)
	for _, own := range []Local{forgetting(Local{Settings: bare.Settings}, "a", "b"), bare} { // the second start shows what is stored
		if a, err := startSingle(log, own, true); err != nil || !reflect.DeepEqual(a.View().Settings, bare.Settings) {
			t.Errorf("got %+v and the error %v", a.View().Settings, err)
		}
	}
}

func TestSingleNodeStartsOnlyWithTheKeysInUse(t *testing.T) {
	stopped := protected
	stopped.ActiveKey = NoKey
	for name, c := range map[string]struct {
		stored  Settings
		own     Local
		missing string
	}{
		"no file":                       {protected, bare, "a,b"},
		"another file":                  {protected, withKeys(bare, "x", "x"), "a"},
		"no file after the line off":    {stopped, bare, "a,b"},
		"only some keys are forgotten":  {protected, forgetting(bare, "b"), "a,b"},
		"a rotation":                    {protected, withKeys(bare, "b", "a", "b", "c"), ""},
		"a key is retired":              {protected, withKeys(bare, "a", "a"), ""},
		"another file after a loss":     {protected, forgetting(withKeys(bare, "x", "x"), "a"), ""},
		"all keys are lost or unneeded": {stopped, forgetting(bare, "a", "b"), ""},
	} {
		a, err := startSingle(logOf(t, c.stored), c.own, true)
		if c.missing == "" && (err != nil || a.View().ActiveKey != c.own.ActiveKey) {
			t.Errorf("%s: got the active key %s and the error %v", name, a.View().ActiveKey, err)
		}
		if c.missing != "" && (err == nil || !strings.HasSuffix(err.Error(), "--forget-encryption-keys "+c.missing)) {
			t.Errorf("%s: got the error %v, want one that names %s", name, err, c.missing)
		}
	}
}

func TestSingleNodeStoresARotationWhileItRuns(t *testing.T) {
	log := logOf(t, protected)
	a, _ := startSingle(log, Local{Settings: protected}, true)
	a.Configure(func(own *Local) { *own = withKeys(*own, "b", "a", "b", "c") })
	a.Poll(false)
	if _, err := startSingle(log, withKeys(bare, "b", "b", "c"), true); err != nil {
		t.Error(err)
	}
}

func TestStartWithoutItsCredentialsFileNeedsAnExplicitMode(t *testing.T) {
	log := logOf(t, right)
	for range 2 { // a failed start changes nothing
		if _, err := startSingle(log, withKeys(bare, "a", "a", "b"), true); !errors.Is(err, errAccessUnset) {
			t.Errorf("got %v", err)
		}
	}
}

func TestDataWithoutARecordSuppliesTheStoredValues(t *testing.T) {
	a, err := startSingle(memdisk.Open(func(func()) {}).Log, bare, true)
	if err != nil || a.View().Confirmed {
		t.Fatalf("the server is confirmed before it has read its data, or fails with %v", err)
	}

	for _, traces := range []Traces{{WasSigned: true}, {Keys: []string{"a"}}} {
		if a.Recall(traces) == nil || a.View().Confirmed {
			t.Errorf("the server starts despite %+v", traces)
		}
	}

	err = a.Recall(Traces{Account: protected.Account, Region: protected.Region})
	if v := a.View(); err != nil || !v.Confirmed || v.Account != protected.Account || v.Region != protected.Region {
		t.Errorf("got %+v and the error %v", v, err)
	}
}

func (c *testCluster) configureAll(own Local) {
	for _, a := range c.up {
		a.Configure(func(l *Local) { *l = own })
	}
	c.run()
}

func TestClusterKeepsItsSettingsIfAllNodesOmitThem(t *testing.T) {
	c := startCluster(t, protected, protected, protected)
	c.configureAll(bare)
	c.want(protected)
	if err := c.up[1].Ready(); !errors.Is(err, LacksKey("a")) || !strings.HasSuffix(err.Error(), "--forget-encryption-keys a,b") {
		t.Errorf("a node without keys reports %v", err)
	}
}

func TestClusterDropsForgottenKeys(t *testing.T) {
	c := startCluster(t, protected, protected, protected)
	c.configureAll(forgetting(bare, "a", "b"))
	c.want(Settings{Account: protected.Account, Region: protected.Region, Access: Enforced, ActiveKey: NoKey})
}

func TestClusterRemembersItsFormerAccount(t *testing.T) {
	c := startCluster(t, protected, protected, protected)
	moved := Local{Settings: protected}
	moved.Account = "222222222222"
	c.configureAll(moved)
	moved.Access = Audited // a later record keeps it
	c.configureAll(moved)

	for id, a := range c.up {
		if got := a.View().Policies.Former; got != "111111111111:eu-west-1" {
			t.Errorf("node %d remembers %q", id, got)
		}
	}
}
