package users

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"sqsd/cmd/sqsd/internal/config/value"
	"sqsd/node/admission/quota"
)

// Quotas are part of the user database, so that only administrators change them, and they move to another cluster with the users.

// CrossesQuota reports whether a quota covers only one of two queues.
func (r *Registry) CrossesQuota(a, b string) bool {
	return slices.ContainsFunc(*r.quotas.Load(), func(q quota.Quota) bool {
		return strings.HasPrefix(a, q.Prefix) != strings.HasPrefix(b, q.Prefix)
	})
}

// findQuota returns the index of a prefix's quota, or where it belongs.
func (d *draft) findQuota(prefix string) (at int, found bool) {
	return slices.BinarySearchFunc(d.Quotas, prefix, func(q quota.Quota, prefix string) int { return strings.Compare(q.Prefix, prefix) })
}

// setQuota changes the limits that the change names, and keeps the other.
func (d *draft) setQuota(c *Change) error {
	prefix, err := quota.ParsePrefix(c.Prefix)
	if err != nil {
		return err
	}
	if c.MaxBytes == "" && c.MaxQueues == "" {
		return errors.New("a quota needs a limit on bytes, on queues, or both")
	}

	at, found := d.findQuota(prefix)
	if !found {
		d.Quotas = slices.Insert(d.Quotas, at, quota.Quota{Prefix: prefix})
	}

	q := &d.Quotas[at]
	if c.MaxBytes != "" {
		if q.MaxBytes, err = parseMaxBytes(c.MaxBytes); err != nil {
			return err
		}
	}
	if c.MaxQueues != "" {
		q.MaxQueues, err = parseMaxQueues(c.MaxQueues)
	}
	return err
}

// A queue's size limit takes 0 for none. For a quota, 0 could as well mean that nothing is allowed.
const ambiguousZero = "write off for no limit, or deny the requests with a policy"

func parseMaxBytes(text string) (uint64, error) {
	if isOff(text) {
		return 0, nil
	}

	bytes, err := value.Size(text)
	if err != nil {
		return 0, fmt.Errorf("invalid limit on bytes %q: %w", text, err)
	}
	if bytes == 0 {
		return 0, fmt.Errorf("invalid limit on bytes %q: %s", text, ambiguousZero)
	}
	return uint64(bytes), nil
}

func parseMaxQueues(text string) (int, error) {
	if isOff(text) {
		return 0, nil
	}

	n, err := strconv.Atoi(strings.TrimSpace(text))
	switch {
	case err != nil || n < 0:
		return 0, fmt.Errorf("invalid limit on queues %q: write a whole number without separators, or off", text)
	case n == 0:
		return 0, fmt.Errorf("invalid limit on queues %q: %s", text, ambiguousZero)
	}
	return n, nil
}

func isOff(text string) bool { return strings.EqualFold(strings.TrimSpace(text), "off") }

func (d *draft) removeQuota(c *Change) error {
	prefix, err := quota.ParsePrefix(c.Prefix)
	if err != nil {
		return err
	}

	at, found := d.findQuota(prefix)
	if !found {
		return fmt.Errorf("there is no quota for %s*", prefix)
	}
	d.Quotas = slices.Delete(d.Quotas, at, at+1)
	return nil
}

// importQuotas adds the quotas whose prefixes have none.
func (d *draft) importQuotas(c *Change) error {
	for _, q := range c.Quotas {
		if at, found := d.findQuota(q.Prefix); !found {
			d.Quotas = slices.Insert(d.Quotas, at, q)
		}
	}
	return CheckQuotas(c.Quotas)
}

// CheckQuotas rejects a list of quotas with an invalid prefix or limit.
func CheckQuotas(all []quota.Quota) error {
	seen := map[string]quota.Quota{}
	for _, q := range all {
		if prefix, err := quota.ParsePrefix(q.Pattern()); err != nil || prefix != q.Prefix || q.MaxQueues < 0 {
			return fmt.Errorf("invalid quota %q: it needs the start of a queue name, without an asterisk, and no negative limit", q.Prefix)
		}
		if earlier, isListed := seen[q.Prefix]; isListed && earlier != q {
			return fmt.Errorf("the quota for %s is listed twice, with differences: remove one entry", q.Pattern())
		}
		seen[q.Prefix] = q
	}
	return nil
}
