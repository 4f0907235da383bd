package serverless

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/joho/godotenv"

	"sqsd/cmd/sqsd/internal/queuefile/tree"
)

// env returns an environment variable of this process, or else of the service's .env files.
func (s *Service) env(at tree.Pos, name string) *tree.Value {
	if text, ok := s.in.LookupEnv(name); ok {
		return at.NewString(text)
	}

	for _, path := range s.dotenvFiles() {
		if s.dotenv[path] == nil {
			s.dotenv[path] = s.readDotenv(at, path)
		}
		if v := s.dotenv[path].Get(name); v != nil {
			return v
		}
	}
	return nil
}

// beforeVersion4 matches a frameworkVersion that names an earlier major version, such as "3" or "^2.72.0".
var beforeVersion4 = regexp.MustCompile(`^[\s=~^v]*[1-3](\.[\w.*-]*)?\s*$|<\s*[1-4](\.0)*\s*$`)

// dotenvFiles returns the .env files that the framework loads, in order of precedence. Version 4 loads them unless useDotenv is false,
// and then those at the paths in useDotenv. Earlier versions need useDotenv, and load only the first file.
func (s *Service) dotenvFiles() (paths []string) {
	use := s.Root.Get("useDotenv")
	isOld := beforeVersion4.MatchString(s.Root.Get("frameworkVersion").Text())
	if use.Text() == "false" || (isOld && !use.IsSet()) {
		return nil
	}

	places := []string{"."}
	for _, v := range append(use.Items(), use) {
		if v.Kind() == tree.Scalar && v.Text() != "true" {
			places = append(places, v.Text())
		}
	}

	for _, place := range places {
		candidates := []string{place, filepath.Join(place, ".env."+s.stage.Text()), filepath.Join(place, ".env")}
		for _, path := range candidates {
			// A directory named .env is usually a virtual environment of Python.
			if info, err := os.Stat(filepath.Join(filepath.Dir(s.file.Name), path)); err == nil && !info.IsDir() {
				paths = append(paths, path)
			}
		}
	}

	if isOld {
		return paths[:min(1, len(paths))]
	}
	return paths
}

// readDotenv returns the variables of a .env file as a mapping, or an unresolved value.
func (s *Service) readDotenv(at tree.Pos, path string) *tree.Value {
	file, err := at.Include(s.file, path, strings.ToLower(filepath.Ext(path)))
	if err != nil {
		return at.Unresolvedf("%s %v", path, err)
	}

	variables, err := godotenv.Unmarshal(file.Content)
	if err != nil { // the error quotes the file, which has secrets
		return at.Unresolvedf("%s has a line that is not NAME=VALUE, or an unclosed quote: correct it, or set the variable", path)
	}

	m := at.NewMap()
	for name, text := range variables {
		m.Set(tree.Key{Pos: at, Name: name}, at.NewString(text))
	}
	return m
}
