package iam

import (
	"fmt"
	"runtime"
	"strings"
	"testing"
)

func liveBytes() int {
	var stats runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&stats)
	return int(stats.HeapAlloc)
}

func TestCacheAccountsForTheMemoryOfPolicies(t *testing.T) {
	const deny = `{"Effect":"Deny","Action":"*","Principal":"*"`
	for name, statements := range map[string]string{
		"one statement":   deny + `}`,
		"many statements": strings.Repeat(deny+`},`, 19) + deny + `}`,
		"many values":     deny + `,"Condition":{"StringLike":{"aws:SourceArn":[` + strings.Repeat(`"a",`, 200) + `"a"]}}}`,
	} {
		c, before := NewCache(Account{}), liveBytes()
		for i := 0; c.policies.Size() < 2<<20; i++ {
			c.Policy(fmt.Sprintf(`{"Id":"%d","Statement":[%s]}`, i, statements))
		}
		if used := liveBytes() - before; used > c.policies.Size()*5/4 {
			t.Errorf("%s: the cache uses %d bytes, but counts %d", name, used, c.policies.Size())
		}
	}
}

func TestFullCacheEvictsOnlyWhatItMust(t *testing.T) {
	c := NewCache(Account{})
	for i := range 100 {
		c.Policy(fmt.Sprint(i, strings.Repeat(",", 8000)))
	}
	if size := c.policies.Size(); size > maxCachedBytes || size < maxCachedBytes*9/10 {
		t.Errorf("the cache holds %d bytes, want almost %d", size, maxCachedBytes)
	}
}
