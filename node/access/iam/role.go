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
func (a Account) NamesRole(policy, role string) bool { return a.names(policy, a.RoleARN(role), "") }

// NamesUser is like [Account.NamesRole] for a user, which a condition on aws:username can also name.
func (a Account) NamesUser(policy, user string) bool { return a.names(policy, a.UserARN(user), user) }

// names reads every string of a policy's text, so that it also covers a policy that is only partly valid.
func (a Account) names(policy, arn, userName string) bool {
	const anybody = "\x00" // only a wildcard matches this name
	for dec := jsontext.NewDecoder(strings.NewReader(policy), jsontext.AllowDuplicateNames(true)); ; {
		token, err := dec.ReadToken()
		if err != nil {
			return false
		}

		pattern := strings.ToLower(token.String())
		singlesOut := func(one, all string) bool { return like(pattern, strings.ToLower(one)) && !like(pattern, all) }
		if singlesOut(arn, a.UserARN(anybody)) {
			return true
		}
		if userName != "" && singlesOut(userName, anybody) && strings.Contains(strings.ToLower(string(dec.StackPointer())), "/aws:username") {
			return true
		}
	}
}
