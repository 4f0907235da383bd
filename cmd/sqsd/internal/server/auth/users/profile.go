package users

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"sqsd/cmd/internal/text"
	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/wire/sigv4"
)

// profile is one section of a credentials file.
type profile struct {
	name      string // for logs; it means nothing to clients
	accessKey string
	policy    string // comma-separated policy names; empty for the default
	sigv4.Credential

	line int // its first line
}

// policies returns the names of the profile's policies. A file in AWS's own format names none. Its keys may then use all queues and topics,
// but like any key on AWS they obey a Deny.
func (p *profile) policies() []string {
	if p.policy == "" {
		return []string{"operator", "sns:operator"}
	}
	return strings.FieldsFunc(p.policy, func(r rune) bool { return r == ',' || r == ' ' })
}

// isQuoted reports whether the secret or the token is in quotes. They count as part of the value, as they do for the AWS CLI and boto3.
func (p *profile) isQuoted() bool {
	return value.Unquote(p.Secret) != p.Secret || value.Unquote(p.SessionToken) != p.SessionToken
}

// Limits of a credentials file.
const (
	maxProfiles    = 1000
	maxKeyBytes    = 128 // of an access key
	maxSecretBytes = 256
	maxTokenBytes  = 4096
	maxPolicyBytes = 1024 // of the names of policies
)

// The settings of a profile. The first three are AWS's; the next one is named as the AWS CLI names its environment variable.
const (
	accessKeySetting  = "aws_access_key_id"
	secretSetting     = "aws_secret_access_key"
	tokenSetting      = "aws_session_token"
	expirationSetting = "aws_credential_expiration"
	policySetting     = "policy"
)

var (
	accessKeyPattern = regexp.MustCompile(`^[A-Za-z0-9_.-]+$`)
	visiblePattern   = regexp.MustCompile(`^[!-~]+$`)
	placeholder      = regexp.MustCompile(`^(\$\{.*\}|\$\(.*\)|\{\{.*\}\}|<[\w.:/-]*>)$`) // anyone could sign with it
	policyPattern    = regexp.MustCompile(`^[\w-][\w.:-]*( *, *[\w-][\w.:-]*)*$`)
)

// parseProfiles parses a credentials file. Each profile has a name in brackets, an access key, a secret and policy names. Temporary
// credentials also have a session token and an RFC 3339 expiry time. Lines that begin with # or ; are comments. Anything else is rejected.
// Errors give the line number but never the content, which may be a secret.
func parseProfiles(content string) ([]profile, error) {
	p := parser{names: map[string]int{}, keys: map[string]int{}}
	for number, line := range text.Lines(content) {
		p.line = number
		if err := p.read(line); err != nil {
			return nil, err
		}
	}

	if err := p.endProfile(); err != nil {
		return nil, err
	}
	if len(p.profiles) == 0 {
		return nil, fmt.Errorf("the file has no credentials: add a [name] line, followed by %s and %s", accessKeySetting, secretSetting)
	}
	return p.profiles, nil
}

// parser holds the state between lines.
type parser struct {
	line     int
	profiles []profile       // the last one is being read
	given    map[string]bool // its settings
	names    map[string]int  // maps profile names to line numbers
	keys     map[string]int  // access key to line of its profile
}

// read parses one trimmed line.
func (p *parser) read(text string) error {
	switch {
	case text == "" || text[0] == '#' || text[0] == ';':
		return nil
	case text[0] == '[':
		return p.startProfile(text)
	}

	name, given, found := strings.Cut(text, "=")
	if !found {
		return p.errorf("expected [name] or a setting such as %s = value", accessKeySetting)
	}
	if len(p.profiles) == 0 {
		return p.errorf("a setting appears before the first [name]")
	}
	return p.set(strings.ToLower(strings.TrimSpace(name)), strings.TrimSpace(given))
}

func (p *parser) startProfile(text string) error {
	if err := p.endProfile(); err != nil {
		return err
	}

	header := strings.TrimSpace(strings.TrimSuffix(text[1:], "]"))
	name := value.Unquote(strings.TrimPrefix(header, "profile ")) // the syntax of ~/.aws/config
	if !strings.HasSuffix(text, "]") || name == "" || strings.ContainsAny(name, "[]") {
		return p.errorf("a profile header must have the form [name]")
	}
	if first, twice := p.names[header]; twice {
		return p.errorf("the profile is already defined on line %d", first)
	}
	if len(p.profiles) == maxProfiles {
		return p.errorf("there are more than %d profiles", maxProfiles)
	}

	p.names[header] = p.line
	p.given = map[string]bool{}
	p.profiles = append(p.profiles, profile{name: name, line: p.line})
	return nil
}

// set applies one setting to the current profile.
func (p *parser) set(name, given string) error {
	if p.given[name] {
		return p.errorf("the profile already has this setting")
	}
	p.given[name] = true

	if value.Unquote(given) != given && name != secretSetting && name != tokenSetting { // see isQuoted
		return p.errorf("%s is quoted, and some AWS tools treat quotes as part of the value: remove them", name)
	}
	if placeholder.MatchString(value.Unquote(given)) {
		return p.errorf("%s is a placeholder: replace it with the real value", name)
	}

	pair := &p.profiles[len(p.profiles)-1]
	var err error
	switch name {
	case accessKeySetting:
		pair.accessKey = given
		err = check(given, accessKeyPattern, maxKeyBytes, "letters, digits and _.-")
		if err == nil && IsReplicatedKey(given) {
			err = errors.New("starts with " + prefix + ", which is reserved for keys from sqsd key create")
		}
	case secretSetting:
		pair.Secret = given
		err = check(given, visiblePattern, maxSecretBytes, "visible ASCII characters without spaces")
	case tokenSetting:
		pair.SessionToken = given
		err = check(given, visiblePattern, maxTokenBytes, "visible ASCII characters without spaces")
	case expirationSetting:
		pair.Expires, err = time.Parse(time.RFC3339, given)
		if err != nil {
			err = errors.New("must be a time such as 2030-12-31T23:59:59Z")
		}
	case policySetting:
		pair.policy = given
		err = check(given, policyPattern, maxPolicyBytes, "letters, digits and _.:-, with commas between several names")
	default:
		return p.errorf("unknown setting: the valid settings are %s, %s, %s, %s and %s",
			accessKeySetting, secretSetting, tokenSetting, expirationSetting, policySetting)
	}

	if err != nil {
		return p.errorf("%s %w", name, err)
	}
	return nil
}

func check(value string, pattern *regexp.Regexp, limit int, want string) error {
	if len(value) > limit || !pattern.MatchString(value) {
		return fmt.Errorf("must be 1 to %d %s", limit, want)
	}
	return nil
}

// endProfile rejects a profile with incomplete credentials or a duplicate access key.
func (p *parser) endProfile() error {
	if len(p.profiles) == 0 {
		return nil
	}

	pair := p.profiles[len(p.profiles)-1]
	for _, name := range []string{accessKeySetting, secretSetting} {
		if !p.given[name] {
			return fmt.Errorf("line %d: the profile has no %s", pair.line, name)
		}
	}

	if first, twice := p.keys[pair.accessKey]; twice {
		return fmt.Errorf("line %d: the profile has the same access key as the profile on line %d", pair.line, first)
	}
	p.keys[pair.accessKey] = pair.line
	return nil
}

func (p *parser) errorf(format string, args ...any) error {
	return fmt.Errorf("line %d: %w", p.line, fmt.Errorf(format, args...))
}
