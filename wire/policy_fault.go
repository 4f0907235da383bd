package wire

import (
	"errors"
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"
)

// LintPolicy reports the first mistake in a queue or topic policy that validation has accepted, or nil.
func LintPolicy(kind Kind, text string) error {
	p, err := ReadPolicy(text)
	if err != nil {
		return err
	}

	for i, s := range p.Statement {
		switch {
		case (s.Principal == nil) == (s.NotPrincipal == nil):
			return fmt.Errorf("statement %d must have either Principal or NotPrincipal", i+1)
		case (len(s.Action) == 0) == (len(s.NotAction) == 0):
			return fmt.Errorf("statement %d must have either Action or NotAction", i+1)
		}

		for _, action := range lower(s.Action) { // validation has checked those of a queue
			if kind == TopicKind && !strings.HasPrefix(string(action), "sns:") && (action != "*" || s.Effect != "Deny") {
				return fmt.Errorf("statement %d: the action %q has no effect on a topic: it must be sns:* or an SNS action", i+1, Clip(string(action)))
			}
		}
	}

	return p.Lint()
}

// Lint reports the first element that can never match, or nil.
func (p *Policy) Lint() error {
	for i := range p.Statement {
		if err := p.Statement[i].Lint(); err != nil {
			return fmt.Errorf("statement %d: %w", i+1, err)
		}
	}
	return nil
}

// Lint reports an element that can never match, such as a misspelled principal. Such a statement would never apply, so a Deny would not
// deny.
func (s *PolicyStatement) Lint() error {
	if err := s.checkPrincipals(isPossiblePrincipal); err != nil {
		return err
	}

	actions := slices.Concat(s.Action, s.NotAction)
	publishes := slices.Contains(lower(actions), "sns:publish")
	for _, action := range actions {
		isRedundant := publishes && strings.EqualFold(string(action), "sns:PublishBatch")
		if err := lintAction(string(action)); err != nil && !isRedundant {
			return err
		}
	}

	for _, resource := range slices.Concat(s.Resource, s.NotResource) {
		if !isResource(string(resource)) {
			return fmt.Errorf("invalid resource %q: it must be * or an ARN such as arn:aws:sqs:us-east-1:000000000000:jobs", Clip(string(resource)))
		}
	}

	for _, operator := range slices.Sorted(maps.Keys(s.Condition)) {
		if !operatorPattern.MatchString(operator) {
			return fmt.Errorf("unknown condition operator %q; names are case sensitive, as in StringEquals", Clip(operator))
		}
		for _, key := range slices.Sorted(maps.Keys(s.Condition[operator])) {
			for _, value := range s.Condition[operator][key] {
				if err := lintCondition(operator, key, string(value)); err != nil {
					return fmt.Errorf("%s of %s: %w", operator, Clip(key), err)
				}
			}
		}
	}

	return nil
}

// lintAction reports an action with stray spaces, or one that SNS does not have. Parsers reject an unknown action of SQS.
func lintAction(action string) error {
	pattern, ofSNS := strings.CutPrefix(strings.ToLower(action), "sns:")
	matches := func(name string) bool {
		found, _ := path.Match(pattern, strings.ToLower(name)) // a malformed pattern matches nothing
		return found && !strings.ContainsAny(pattern, `[\`)    // policies have only * and ?
	}

	switch {
	case strings.ContainsFunc(action, unicode.IsSpace):
		return fmt.Errorf("the action %q has an extra space", Clip(action))
	case ofSNS && !slices.ContainsFunc(snsPermissions, matches):
		return fmt.Errorf("the action %q matches no SNS permission, such as sns:Subscribe or sns:Publish, which covers batches", Clip(action))
	}
	return nil
}

// snsPermissions includes the actions that only AWS serves, and Receive, which is in the default policy of old topics.
var snsPermissions = append(TopicPermissionNames(), strings.Fields(`
	CheckIfPhoneNumberIsOptedOut ConfirmSubscription CreatePlatformApplication CreatePlatformEndpoint CreateSMSSandboxPhoneNumber
	DeleteEndpoint DeletePlatformApplication DeleteSMSSandboxPhoneNumber GetDataProtectionPolicy GetEndpointAttributes
	GetPlatformApplicationAttributes GetSMSAttributes GetSMSSandboxAccountStatus ListEndpointsByPlatformApplication ListOriginationNumbers
	ListPhoneNumbersOptedOut ListPlatformApplications ListSMSSandboxPhoneNumbers OptInPhoneNumber PutDataProtectionPolicy Receive
	SetEndpointAttributes SetPlatformApplicationAttributes SetSMSAttributes VerifySMSSandboxPhoneNumber`)...)

var principalKinds = []string{"AWS", "CanonicalUser", "Federated", "Service"}

// checkPrincipals reports the first principal that has an unknown type or is not valid.
func (s *PolicyStatement) checkPrincipals(isValid func(kind, name string) bool) error {
	for _, listed := range []*PolicyPrincipals{s.Principal, s.NotPrincipal} {
		if listed == nil {
			continue
		}

		for _, kind := range slices.Sorted(maps.Keys(*listed)) {
			if !slices.Contains(principalKinds, kind) {
				return fmt.Errorf("unknown principal type %q: it must be one of %s", Clip(kind), strings.Join(principalKinds, ", "))
			}
			for _, name := range (*listed)[kind] {
				if !isValid(kind, string(name)) {
					return fmt.Errorf("invalid principal %q: it must be *, an account ID, or an ARN such as arn:aws:iam::000000000000:user/shop",
						Clip(string(name)))
				}
			}
		}
	}
	return nil
}

func isWellFormedPrincipal(kind, name string) bool { return kind != "AWS" || isAWSPrincipal(name) }

func isPossiblePrincipal(kind, name string) bool {
	return name != "" && !hasSpaceAround(name) && (kind != "AWS" || isPrincipalName(name))
}

// isPrincipalName reports whether text is "*", an account ID, or the ARN of a root, user, role or session. It does not check that the
// principal exists.
func isPrincipalName(text string) bool {
	if text == "*" || IsAccount(text) {
		return true
	}

	part := strings.SplitN(text, ":", 6)
	if !isAWSPrincipal(text) || part[1] != strings.ToLower(part[1]) || hasSpaceAround(text) || strings.Contains(part[5], "arn:") {
		return false
	}

	kind, name, _ := strings.Cut(part[5], "/")
	if part[2] == "iam" {
		isUserOrRole := (kind == "user" || kind == "role") && name != ""
		return part[5] == "root" || isUserOrRole
	}
	return (kind == "assumed-role" || kind == "federated-user") && name != ""
}

// arnParts match the partition, service, region and account of a resource ARN, allowing wildcards and policy variables.
var arnParts = [...]*regexp.Regexp{
	regexp.MustCompile(`^[a-z*?-]+$`), regexp.MustCompile(`^[a-z0-9*?-]+$`), regexp.MustCompile(`^([a-z0-9*?-]+|\$\{.*\})$`),
	regexp.MustCompile(`^([0-9]{12}|[0-9]*[*?][0-9*?]*|\$\{.*\})$`),
}

// isResource reports whether text is a plausible Resource element. It checks the region, account and name only for queues and
// topics, because other resources have their own rules. It does not check the number of ARN fields.
func isResource(text string) bool {
	part := strings.SplitN(text, ":", 6)
	if text == "*" {
		return true
	}
	if part[0] != "arn" || hasSpaceAround(text) {
		return false
	}

	isQueue := len(part) > 2 && part[2] == "sqs"
	isTopic := len(part) > 2 && part[2] == "sns" && !mobileResource.MatchString(text)
	isOurs := isQueue || isTopic
	for i, p := range part[1:min(len(part), 5)] {
		if (i < 2 || isOurs) && !arnParts[i].MatchString(p) {
			return false
		}
	}
	return len(part) < 6 || !isOurs || namePattern.MatchString(part[5])
}

// mobileResource matches the ARNs of SNS that are not those of topics.
var mobileResource = regexp.MustCompile(`:(app|endpoint)/`)

// namePattern matches a queue or topic name in a policy, where it may contain wildcards and variables.
var namePattern = regexp.MustCompile(`^([A-Za-z0-9_.*?-]|\$\{[^}]*\})+$`)

// operatorPattern matches the operators listed in "IAM JSON policy elements: Condition operators".
var operatorPattern = regexp.MustCompile(`^(Null|(ForAllValues:|ForAnyValue:)?(String(Not)?(Equals|EqualsIgnoreCase|Like)|` +
	`(Numeric|Date)((Not)?Equals|(Less|Greater)Than(Equals)?)|Bool|BinaryEquals|(Not)?IpAddress|Arn(Not)?(Equals|Like))(IfExists)?)$`)

// accountKey matches the condition keys whose values are account IDs.
var accountKey = regexp.MustCompile(`(?i)^aws:((principal|source|resource)account|sourceowner)$`)

// AnonymousAccount is the aws:PrincipalAccount of an unsigned request.
const AnonymousAccount = "anonymous"

// nameKey matches the condition keys whose values have no spaces.
var nameKey = regexp.MustCompile(`(?i)^(aws:username|aws:sourcearn|sns:endpoint|sns:protocol)$`)

func lintCondition(operator, key, value string) error {
	switch {
	case hasSpaceAround(key):
		return errors.New("the key has an extra space")
	case strings.Contains(operator, "Date") && !strings.Contains(value, "${"):
		at, err := PolicyTime(value)
		isSeconds := !strings.Contains(strings.TrimPrefix(value, "-"), "-")
		if err == nil && isSeconds && (at.Year() < 2000 || at.Year() > 9999) {
			err = fmt.Errorf("%s would be %s; %w", value, at.UTC().Format("January 2006"), errInvalidTime)
		}
		return err
	case (strings.Contains(operator, "Arn") || nameKey.MatchString(key)) && hasSpaceAround(value):
		return fmt.Errorf("%q has an extra space", Clip(value))
	case strings.EqualFold(key, "sns:Protocol") && operator != "Null" && !strings.ContainsAny(value, "*?$"):
		if strings.Contains(operator, "IgnoreCase") {
			value = strings.ToLower(value)
		}
		if value != "sqs" && !slices.Contains(otherProtocols, value) {
			return fmt.Errorf("%q is not a protocol in lower case, such as sqs", Clip(value))
		}
	case strings.EqualFold(key, "aws:PrincipalAccount") && value == AnonymousAccount:
	case accountKey.MatchString(key) && operator != "Null" && !strings.ContainsAny(value, "*?$") && !IsAccount(value):
		return fmt.Errorf("%q is not an account ID: it must have twelve digits, including leading zeros", Clip(value))
	case strings.EqualFold(key, "aws:PrincipalArn") && operator != "Null" && !strings.ContainsAny(value, "*?$") && !isPrincipalName(value):
		return fmt.Errorf("%q is not a principal ARN such as arn:aws:iam::000000000000:user/shop", Clip(value))
	}
	return nil
}

var errInvalidTime = errors.New("a time must have the form 2030-12-31T23:59:59Z")

// PolicyTime parses an ISO 8601 date or timestamp, or a Unix time in seconds.
func PolicyTime(text string) (time.Time, error) {
	for _, layout := range []string{time.RFC3339, "2006-01-02T15:04Z07:00", time.DateOnly} {
		if at, err := time.Parse(layout, text); err == nil {
			return at, nil
		}
	}
	if seconds, err := strconv.ParseInt(text, 10, 64); err == nil {
		return time.Unix(seconds, 0), nil
	}
	return time.Time{}, errInvalidTime
}

func hasSpaceAround(text string) bool { return strings.TrimSpace(text) != text }
