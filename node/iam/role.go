package iam

import (
	"regexp"
	"slices"
	"strings"
)

// RolePrefix starts the name of a role where users and roles appear together. No user name has a slash.
const RolePrefix = "role/"

// RoleARN returns the ARN of a role.
func (a Account) RoleARN(name string) string { return userARN + a.ID + ":" + RolePrefix + name }

// Like reports whether a text matches a pattern, in which * stands for any characters and ? for any one.
func Like(pattern, text string) bool { return like(pattern, text) }

var roleReference = regexp.MustCompile(`"([^"]*:role[^"]*)"`)

// NamesRole reports whether a policy refers to a role, as a principal or in a condition. It reads the text, so that it also covers a
// policy that is only partly valid.
func NamesRole(policy, roleARN string) bool {
	return slices.ContainsFunc(roleReference.FindAllStringSubmatch(strings.ReplaceAll(policy, `\/`, "/"), -1), func(m []string) bool {
		return like(strings.ToLower(m[1]), strings.ToLower(roleARN))
	})
}
