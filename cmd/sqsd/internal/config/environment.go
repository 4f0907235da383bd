package config

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"

	"sqsd/cmd/internal/spelling"
	"sqsd/cmd/sqsd/internal/config/value"
)

const variablePrefix = "SQSD_"

// AdminVariable is the environment variable for the --admin flag of the commands. It is not a server setting.
const AdminVariable = variablePrefix + "ADMIN"

// variable returns a setting's environment variable.
func variable(setting string) string {
	return variablePrefix + strings.ToUpper(strings.ReplaceAll(setting, "-", "_"))
}

// readEnvironment reads the settings that no flag has set.
func (s *Settings) readEnvironment() error {
	for _, name := range Names(s.Flags) {
		text, isSet := os.LookupEnv(variable(name))
		switch isEmpty := value.Unquote(text) == ""; {
		case !isSet || s.Flags.Changed(name):
		case isEmpty && slices.Contains(neverEmpty, name):
			return fmt.Errorf("%s is empty: give it a value, or unset it", variable(name))
		case !isEmpty:
			if err := s.Flags.Set(name, text); err != nil {
				return fmt.Errorf("%s: %w", variable(name), err)
			}
			s.places[name] = variable(name)
		}
	}
	return nil
}

// serviceVariable matches the variables that Kubernetes and Docker inject for a service named sqsd or sqsd-….
var serviceVariable = regexp.MustCompile(`^SQSD_([^=]*_)?(SERVICE_HOST|SERVICE_PORT|PORT_\d+_|PORT=[a-z]+://)`)

// unknownVariables returns the names of the SQSD_ variables that have no meaning.
func (s *Settings) unknownVariables() (unknown []string) {
	for _, entry := range os.Environ() {
		name, _, _ := strings.Cut(entry, "=")
		isOurs := strings.HasPrefix(strings.ToUpper(name), variablePrefix) && !serviceVariable.MatchString(entry)
		isSetting := slices.ContainsFunc(Names(s.Flags), func(setting string) bool { return variable(setting) == name })
		if isOurs && !isSetting && name != AdminVariable {
			unknown = append(unknown, name)
		}
	}
	return unknown
}

// fileSuffix matches what other programs append to a variable that names a file, as in SQSD_CREDENTIALS_FILE.
var fileSuffix = regexp.MustCompile(`(?i)-(file|path)$`)

// meantBy returns the setting whose variable a name nearly matches, or "".
func meantBy(name string, settings []string) string {
	word := strings.ReplaceAll(name[len(variablePrefix):], "_", "-")
	return cmp.Or(spelling.Meant(word, settings), spelling.Meant(fileSuffix.ReplaceAllString(word, ""), settings))
}

// VariablesLike returns the unknown variables in the environment that look like the variable of a flag.
func VariablesLike(flag string) []string {
	isUnrelated := func(name string) bool {
		return meantBy(name, []string{flag}) == "" && !strings.EqualFold(name, variable(flag)+"_URL")
	}
	return slices.DeleteFunc(New().unknownVariables(), isUnrelated)
}

// checkVariableNames applies [Settings.checkVariableName] to the unknown variables. Call it before the environment is read.
func (s *Settings) checkVariableNames() error {
	for _, name := range s.unknownVariables() {
		if err := s.checkVariableName(name); err != nil {
			return err
		}
	}
	return nil
}

// checkVariableName rejects the variable of a removed setting, and one that nearly matches a setting unless the correct name would change
// nothing. Other variables may belong to a deployment script or a newer release.
func (s *Settings) checkVariableName(name string) error {
	if successor := removedSettings[meantBy(name, slices.Collect(maps.Keys(removedSettings)))]; successor != "" {
		return fmt.Errorf("unsupported environment variable %s: rename it to %s to set --%s", name, variable(successor), successor)
	}

	meant := meantBy(name, Names(s.Flags))
	if meant == "" {
		return nil
	}

	if !s.Flags.Changed(meant) && os.Getenv(name) != os.Getenv(variable(meant)) {
		return fmt.Errorf("unknown environment variable %s: rename it to %s to set --%s, or unset it", name, variable(meant), meant)
	}
	return nil
}

// WarnUnknownVariables warns about the SQSD_ variables that match no setting, and do not stop the server.
func (s *Settings) WarnUnknownVariables(logger *slog.Logger) {
	var known []string
	for _, name := range Names(s.Flags) {
		known = append(known, variable(name))
	}

	for _, name := range s.unknownVariables() {
		if s.checkVariableName(name) == nil {
			logger.Warn("ignoring unknown environment variable"+spelling.DidYouMean("", name, known), "variable", name)
		}
	}
}
