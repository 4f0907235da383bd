package iam

import (
	"strings"

	"github.com/go-json-experiment/json/jsontext"
)

// RolePrefix starts the name of a role where users and roles appear together. No user name has a slash.
const RolePrefix = "role/"

// RoleARN returns the ARN of a role.
func (a Account) RoleARN(name string) string { return userARN + a.ID + ":" + RolePrefix + name }

// Like reports whether a text matches a pattern, in which * stands for any characters and ? for any one.
func Like(pattern, text string) bool { return like(pattern, text) }

// NamesRole reports whether a policy refers to a role, as a principal or in a condition, other than by a pattern that covers all users too.
// It reads every string of the text, so that it also covers a policy that is only partly valid.
func (a Account) NamesRole(policy, role string) bool {
	roleARN := strings.ToLower(a.RoleARN(role))
	anyUser := a.UserARN("\x00")
	for dec := jsontext.NewDecoder(strings.NewReader(policy), jsontext.AllowDuplicateNames(true)); ; {
		token, err := dec.ReadToken()
		if err != nil {
			return false
		}
		if pattern := strings.ToLower(token.String()); like(pattern, roleARN) && !like(pattern, anyUser) {
			return true
		}
	}
}
