package iam

import (
	"fmt"
	"net/netip"
	"strings"

	"sqsd/wire"
)

// operator compares keys of one kind with values in policies.
type operator struct {
	kind kind
	not  bool
	test func(want string) (test, error)
}

var operators = map[string]operator{
	"StringEquals":              {text, false, texts(equal)},
	"StringNotEquals":           {text, true, texts(equal)},
	"StringEqualsIgnoreCase":    {text, false, texts(strings.EqualFold)},
	"StringNotEqualsIgnoreCase": {text, true, texts(strings.EqualFold)},
	"StringLike":                {text, false, texts(like)},
	"StringNotLike":             {text, true, texts(like)},

	"ArnEquals":    {text, false, texts(likeARN)},
	"ArnLike":      {text, false, texts(likeARN)},
	"ArnNotEquals": {text, true, texts(likeARN)},
	"ArnNotLike":   {text, true, texts(likeARN)},

	"Bool":         {flag, false, isFlag},
	"IpAddress":    {address, false, inRange},
	"NotIpAddress": {address, true, inRange},

	"DateEquals":            {date, false, times(func(order int) bool { return order == 0 })},
	"DateNotEquals":         {date, true, times(func(order int) bool { return order == 0 })},
	"DateLessThan":          {date, false, times(func(order int) bool { return order < 0 })},
	"DateLessThanEquals":    {date, false, times(func(order int) bool { return order <= 0 })},
	"DateGreaterThan":       {date, false, times(func(order int) bool { return order > 0 })},
	"DateGreaterThanEquals": {date, false, times(func(order int) bool { return order >= 0 })},
}

func equal(want, text string) bool { return want == text }

func texts(same func(want, text string) bool) func(string) (test, error) {
	return func(want string) (test, error) {
		return func(v value) bool { return same(want, v.text) }, checkVariables(want)
	}
}

// checkVariables rejects policy variables ("IAM policy elements: Variables"), which would otherwise be compared as literal text.
func checkVariables(want string) error {
	if strings.Contains(want, "${") {
		return fmt.Errorf("%s: policy variables are not supported: write the value itself", want)
	}
	return nil
}

func isFlag(want string) (test, error) {
	if !strings.EqualFold(want, "true") && !strings.EqualFold(want, "false") {
		return nil, fmt.Errorf("%q must be true or false", want)
	}
	return func(v value) bool { return v.flag == strings.EqualFold(want, "true") }, nil
}

func inRange(want string) (test, error) {
	addresses, err := netip.ParsePrefix(want)
	if err != nil {
		one, err := netip.ParseAddr(want)
		if err != nil {
			return nil, fmt.Errorf("%q must be an IP address or a CIDR range such as 203.0.113.0/24", want)
		}
		addresses = netip.PrefixFrom(one, one.BitLen())
	}
	return func(v value) bool { return addresses.Contains(v.address) }, nil
}

func times(right func(order int) bool) func(string) (test, error) {
	return func(want string) (test, error) {
		at, err := wire.PolicyTime(want)
		return func(v value) bool { return right(v.time.Compare(at)) }, err
	}
}
