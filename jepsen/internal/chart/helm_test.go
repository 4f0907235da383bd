//go:build helm

package chart

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"reflect"
	"strconv"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"sqsd/jepsen/harness"
)

const (
	deploy  = "../../../docs/deploy/"
	current = deploy + "chart"
	// minimal has the choices that the chart requires.
	minimal = "openAccess: true\ninsecurePeers: true\n"

	nodePod       = "StatefulSet sqsd spec template spec "
	nodeContainer = nodePod + "containers 0 "
	backupPod     = "CronJob sqsd-backup spec jobTemplate spec template spec "
	restorePod    = "Deployment sqsd-restore spec template spec "
	workerPod     = "Deployment sqsd-worker-jobs spec template spec "
	ownPods       = "{matchLabels: {app.kubernetes.io/instance: sqsd}}"
)

// objects are what a chart renders, by kind and name.
type objects map[string]any

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, name string) string {
	t.Helper()
	text, err := os.ReadFile(name)
	must(t, err)
	return string(text)
}

func parse(t *testing.T, text string) (value any) {
	t.Helper()
	must(t, yaml.Unmarshal([]byte(text), &value))
	return value
}

// template runs helm with values files that have the given contents. Later ones take precedence.
func template(t *testing.T, chart string, values ...string) ([]byte, error) {
	t.Helper()
	args := []string{"template", "sqsd", chart, "--namespace", "shop", "--kube-version", "1.31.0"}
	for _, text := range values {
		file := filepath.Join(t.TempDir(), "values.yaml")
		must(t, os.WriteFile(file, []byte(text), 0o600))
		args = append(args, "--values", file)
	}
	return harness.Output("helm", args...)
}

func render(t *testing.T, chart string, values ...string) objects {
	t.Helper()
	text, err := template(t, chart, values...)
	must(t, err)
	all := objects{}
	for documents := yaml.NewDecoder(bytes.NewReader(text)); ; {
		var object any
		err := documents.Decode(&object)
		if errors.Is(err, io.EOF) {
			return all
		}
		must(t, err)
		kind := fmt.Sprint(at(object, "kind"))
		if all[kind] == nil {
			all[kind] = map[string]any{}
		}
		all[kind].(map[string]any)[fmt.Sprint(at(object, "metadata name"))] = object
	}
}

// at follows a path of keys and indexes, which spaces separate. It returns nil if one is missing.
func at(value any, path string) any {
	for step := range strings.FieldsSeq(path) {
		switch v := value.(type) {
		case objects:
			value = v[step]
		case map[string]any:
			value = v[step]
		case []any:
			i, err := strconv.Atoi(step)
			if err != nil || i >= len(v) {
				return nil
			}
			value = v[i]
		default:
			return nil
		}
	}
	return value
}

// want compares the values at paths with YAML texts.
func (o objects) want(t *testing.T, texts map[string]string) {
	t.Helper()
	for path, text := range texts {
		if got := at(o, path); !reflect.DeepEqual(got, parse(t, text)) {
			t.Errorf("%s: got %v, want %s", path, got, text)
		}
	}
}

// wantItem checks that the list at a path has an item.
func (o objects) wantItem(t *testing.T, path, text string) {
	t.Helper()
	list, _ := at(o, path).([]any)
	for _, item := range list {
		if reflect.DeepEqual(item, parse(t, text)) {
			return
		}
	}
	t.Errorf("%s: %v lacks %s", path, list, text)
}
