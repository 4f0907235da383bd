package queuecmd

import (
	"encoding/json"
	"os"
	"slices"
	"testing"

	"github.com/spf13/pflag"

	"sqsd/cmd/sqsd/internal/config"
)

func TestChartSchemaListsEveryWorkerFlag(t *testing.T) {
	text, err := os.ReadFile("../../../../../docs/deploy/chart/values.schema.json")
	if err != nil {
		t.Fatal(err)
	}
	var schema struct {
		Definitions struct {
			Worker struct {
				Properties struct {
					Settings struct{ PropertyNames struct{ Enum []string } }
				}
			}
		}
	}
	if err := json.Unmarshal(text, &schema); err != nil {
		t.Fatal(err)
	}
	setByChart := []string{"ca", "endpoint", "header", "header-file", "lambda", "metrics-listen", "timeout", "url"}
	want := slices.DeleteFunc(config.Names(new(session).worker().Flags()), func(name string) bool { return slices.Contains(setByChart, name) })
	if got := schema.Definitions.Worker.Properties.Settings.PropertyNames.Enum; !slices.Equal(got, want) {
		t.Errorf("the schema has the settings\n%q, want\n%q", got, want)
	}
}

func TestTasksChooseTheirPathOnlyOnABareHost(t *testing.T) {
	for i, f := range []workerFlags{
		{url: "http://app/"}, {url: "http://app/jobs"}, {url: "http://user:secret@app"}, {url: "http://app?token=1"},
		{url: "http://app", service: serviceFlags{headerFile: "secrets"}}, {url: "http://app", service: serviceFlags{headers: []string{"A: b"}}},
	} {
		f.rejections = []string{"400"}
		if err := f.chooseTarget(new(pflag.FlagSet)); err != nil || f.allowTaskPaths != (i == 0) {
			t.Errorf("%s with %+v: allowed is %t, %v", f.url, f.service, f.allowTaskPaths, err)
		}
	}
}
