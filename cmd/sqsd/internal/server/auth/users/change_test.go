package users

import (
	"context"
	"strings"
	"testing"
	"time"

	"sqsd/node/queue"
)

// keysOf describes each key of a user: valid, expired, or valid until some time.
func keysOf(t *testing.T, r *Registry) string {
	t.Helper()
	d, err := parse(r.db.Latest().Document)
	if err != nil {
		t.Fatal(err)
	}
	var all []string
	for _, u := range d.Users {
		for _, k := range u.Keys {
			switch {
			case k.Ended(time.Now()):
				all = append(all, "ended")
			case k.Ends.IsZero():
				all = append(all, "good")
			default:
				all = append(all, time.Until(k.Ends).Round(time.Minute).String())
			}
		}
	}
	return strings.Join(all, " ")
}

func TestKeysExpireOnSchedule(t *testing.T) {
	run(t, func(t *testing.T, ctx context.Context, c *cluster) {
		r := c.node(ctx)
		change(t, r, Change{Do: "AddUser", User: "shop"})
		var last *Key
		for _, step := range []struct {
			Change
			sleep time.Duration
			keys  string
		}{
			{Change{Do: "CreateKey", User: "shop"}, 0, "good"},
			{Change{Do: "RotateKey", Key: "shop"}, 0, "ended good"},
			{Change{Do: "RotateKey", Key: "shop", For: "1h"}, 0, "ended 1h0m0s good"},
			{Change{Do: "RevokeKey", Key: "last"}, 0, "ended 1h0m0s ended"},
			{Change{Do: "CreateKey", User: "shop", For: "2h"}, time.Hour, "ended ended ended 1h0m0s"},
			{Change{Do: "EnableUser", User: "shop"}, 90 * time.Minute, "ended"}, // the others are forgotten
		} {
			if step.Key == "last" {
				step.Key = last.ID
			}
			if made := change(t, r, step.Change); made != nil {
				last = made
			}
			if time.Sleep(step.sleep); step.sleep == 90*time.Minute {
				change(t, r, Change{Do: "EnableUser", User: "shop"})
			}
			if got := keysOf(t, r); got != step.keys {
				t.Errorf("after %v the keys are %q, want %q", step.Change, got, step.keys)
			}
		}
	})
}

func TestInvalidChangeIsRejected(t *testing.T) {
	run(t, func(t *testing.T, ctx context.Context, c *cluster) {
		r := c.node(ctx)
		change(t, r, Change{Do: "AddUser", User: "shop"})
		change(t, r, Change{Do: "CreateKey", User: "shop", For: "1h"})
		long := `{"Statement":{"Effect":"Allow","Action":"sqs:SendMessage","Resource":"*"}` + strings.Repeat(" ", maxDocument) + "}"
		for _, step := range []struct {
			Change
			says string
		}{
			{Change{Do: "Nonsense"}, `unknown user operation "Nonsense"`},
			{Change{Do: "AddUser", User: "shop"}, "user shop already exists"},
			{Change{Do: "AddUser", User: "ann", Inherits: "queue q names it"}, "queue q names it. Those statements"},
			{Change{Do: "AddUser", User: "a b"}, "a user name must be"},
			{Change{Do: "ImportUsers", Users: []*User{nil}}, "invalid user list"},
			{Change{Do: "ImportUsers", Users: []*User{{Name: "a", Keys: []*Key{nil}}}}, "invalid user list"},
			{Change{Do: "ImportUsers", Users: []*User{{Name: "a", Keys: []*Key{{ID: "SQSDLISTED"}}}}}, "without its secret"},
			{Change{Do: "ImportUsers", Users: []*User{{Name: "a", Policies: []Policy{{Name: "x"}}}}}, "user a: policy x"},
			{Change{Do: "DisableUser", User: "none"}, `user "none" does not exist`},
			{Change{Do: "RemoveUser", User: "none"}, `user "none" does not exist`},
			{Change{Do: "CreateKey", User: "shop", For: "0s"}, `"0s" must be a duration of at least one second`},
			{Change{Do: "RotateKey", Key: "shop"}, "with an expiry time cannot be rotated"},
			{Change{Do: "RevokeKey", Key: "SQSDNONE"}, `access key "SQSDNONE" does not exist`},
			{Change{Do: "SetPolicies", User: "shop", Policies: []Policy{{Name: "x.json"}}}, "policy x.json is not built in"},
			{Change{Do: "SetPolicies", User: "shop", Policies: []Policy{{Name: "x", Text: `{"Statement":{}}`}}}, "policy x: "},
			{Change{Do: "SetPolicies", User: "shop", Policies: []Policy{{Name: "x", Text: long}}}, "exceed 1 MiB"},
			{Change{Do: "ImportUsers", Users: []*User{{Name: "a"}, {Name: "a", Disabled: true}}}, "listed twice, with differences"},
		} {
			if _, _, err := r.Change(ctx, "", &step.Change); err == nil || !strings.Contains(err.Text, step.says) {
				t.Errorf("%v: got %v, want %s", step.Change.Do, err, step.says)
			}
		}
	})
}

// An export that is edited to rename a user gives its keys a second holder.
func TestKeyEndsForAllItsHolders(t *testing.T) {
	for _, end := range []Change{{Do: "RevokeKey"}, {Do: "RotateKey"}, {Do: "RotateKey", For: "1h"}} {
		run(t, func(t *testing.T, ctx context.Context, c *cluster) {
			r := c.node(ctx)
			change(t, r, Change{Do: "AddUser", User: "shop"})
			k := change(t, r, Change{Do: "CreateKey", User: "shop"})
			change(t, r, Change{Do: "ImportUsers", Users: []*User{{Name: "store", Keys: []*Key{k}}}})

			end.Key = k.ID
			change(t, r, end)
			time.Sleep(time.Hour)
			if user, err := r.Resolve(k.ID); err == nil {
				t.Errorf("after %s for %q, the key still works as %s", end.Do, end.For, user.Name())
			}
		})
	}
}

func TestRetriedAdditionSucceedsOnlyIfTheUserHasNoAccess(t *testing.T) {
	for document, succeeds := range map[string]bool{
		`{"users": [{"name": "ann"}, {"name": "bob"}]}`:                 true,
		`{"users": [{"name": "ann", "policies": [{"name": "admin"}]}]}`: false,
	} {
		c := Change{Do: "AddUser", User: "ann"}
		if _, err := c.next(queue.Users{}, time.Now()); err != nil {
			t.Fatal(err)
		}
		if _, err := c.next(queue.Users{Version: 2, Document: document}, time.Now()); (err == nil) != succeeds {
			t.Errorf("after %s: %v", document, err)
		}
	}
}

func TestRepeatedChangeStoresNothing(t *testing.T) {
	run(t, func(t *testing.T, ctx context.Context, c *cluster) {
		r := c.node(ctx)
		change(t, r, Change{Do: "AddUser", User: "shop"})
		setPolicies := Change{Do: "SetPolicies", User: "shop", Policies: []Policy{{Name: "producer"}}}
		change(t, r, setPolicies)
		change(t, r, setPolicies)
		if version := r.db.Latest().Version; version != 2 {
			t.Errorf("the database has version %d after two changes and a repetition", version)
		}
	})
}
