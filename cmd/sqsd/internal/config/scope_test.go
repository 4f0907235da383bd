package config

import (
	"encoding/json"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/pflag"

	"sqsd/node/settings"
)

// guarded settings concern the whole cluster, but a rule of their own makes a mismatch harmless.
var guarded = []string{"shards", "replicas", "max-format", "peers", "id", "hold-expiry", "forget-encryption-keys"}

// local settings affect neither stored data nor who may access it through a cluster that requires signatures.
var local = strings.Fields(`config data-dir listen public-url max-connections memory-budget open-access tls-cert tls-key web-origins join
	peer-address peer-listen peer-certs insecure-peers zone move-rate admin-listen console metrics-queues log-level log-format
	machine trust-clock metrics-listen test url-file chaos exit-with-parent`)

// queueFileOptions are voted on as part of the queue file's digest.
var queueFileOptions = []string{"queues-param", "queues-import-value", "queues-stack-name", "queues-stage"}

func TestEverySettingIsClassifiedAsClusterWideOrLocal(t *testing.T) {
	classified := slices.Concat(settings.Flags(), guarded, local, queueFileOptions)
	New().Flags.VisitAll(func(f *pflag.Flag) {
		if i := slices.Index(classified, f.Name); i >= 0 {
			classified = slices.Delete(classified, i, i+1)
		} else {
			t.Errorf("--%s is not classified: add it to settings.Settings, or to this file if one node's wrong value is harmless", f.Name)
		}
	})
	if len(classified) > 0 {
		t.Errorf("%q are classified twice or do not exist", classified)
	}
}

func TestChartSchemaListsEverySetting(t *testing.T) {
	text, err := os.ReadFile("../../../../docs/deploy/chart/values.schema.json")
	if err != nil {
		t.Fatal(err)
	}
	var schema struct {
		Properties struct {
			Settings struct{ PropertyNames struct{ Enum []string } }
		}
	}
	if err := json.Unmarshal(text, &schema); err != nil {
		t.Fatal(err)
	}
	want := slices.Collect(maps.Keys(removedSettings)) // the chart rejects them with a better message
	New().Flags.VisitAll(func(f *pflag.Flag) { want = append(want, f.Name) })
	slices.Sort(want)
	if got := schema.Properties.Settings.PropertyNames.Enum; !slices.Equal(got, want) {
		t.Errorf("the schema has the settings\n%q, want\n%q", got, want)
	}
}

func TestManualListsEveryClusterWideSetting(t *testing.T) {
	page, err := os.ReadFile("../../../../docs/reference/settings.md")
	if err != nil {
		t.Fatal(err)
	}
	_, section, _ := strings.Cut(string(page), "## Cluster-wide settings")
	section, _, _ = strings.Cut(section, "\n#")
	for _, name := range append(settings.Flags(), guarded...) {
		if !strings.Contains(section, "`--"+name+"`") {
			t.Errorf("the table of cluster-wide settings lacks --%s", name)
		}
	}
}
