package lint

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// contentsRow matches a row of a package comment's file table and captures its files. A row is either a file and its description, or a
// subject and a comma-separated list of files. name_*.go stands for a family of files.
var contentsRow = regexp.MustCompile(`(?m)^//\t(?:[a-z ]+  )?(\S+\.go(?:, \S+\.go)*)[\s;]`)

// listedFiles returns the files in a package comment's file table.
func listedFiles(comment string) (listed []string) {
	for _, row := range allOf(contentsRow, comment) {
		listed = append(listed, strings.Split(row, ", ")...)
	}
	return listed
}

func TestContentsRowStyles(t *testing.T) {
	got := listedFiles("// See x.go first.\n//\ta_*.go  like y.go\n//\tshard splits  b.go, c.go\n//\tencoding  d.go; a remark\n")
	if want := []string{"a_*.go", "b.go", "c.go", "d.go"}; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestPackageDocsListEveryFile(t *testing.T) {
	tables := 0
	for _, about := range files(t, ".go") {
		listed := listedFiles(read(t, about))
		if filepath.Base(about) != "doc.go" || len(listed) == 0 {
			continue
		}
		tables++
		there, err := os.ReadDir(filepath.Dir(about))
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range there {
			name := file.Name()
			if !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") || name == "doc.go" {
				continue
			}
			if !slices.ContainsFunc(listed, func(line string) bool { return names(line, name) }) {
				t.Errorf("%s does not say what %s is for", about, name)
			}
		}
		for _, line := range listed {
			if !slices.ContainsFunc(there, func(file os.DirEntry) bool { return names(line, file.Name()) }) {
				t.Errorf("%s lists %s, which is not there", about, line)
			}
		}
	}
	if tables < 3 {
		t.Errorf("only %d tables were found to check", tables)
	}
}

// names reports whether a line refers to a file. name.go belongs to the family name_*.go.
func names(line, file string) bool {
	family, isFamily := strings.CutSuffix(line, "_*.go")
	return line == file || (isFamily && (file == family+".go" || strings.HasPrefix(file, family+"_")))
}

// allOf returns the first group of every match, in order.
func allOf(pattern *regexp.Regexp, text string) (all []string) {
	for _, m := range pattern.FindAllStringSubmatch(text, -1) {
		all = append(all, m[1])
	}
	slices.Sort(all)
	return all
}
