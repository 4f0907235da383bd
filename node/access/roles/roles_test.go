package roles

import (
	"crypto/rand"
	"strings"
	"testing"
	"time"

	"sqsd/wire"
)

var (
	testRole    = &Role{Name: "shop", Key: Key{ID: "SQSD0AAAAAAAAAAAAAAA", Secret: "secret"}}
	testIndex   = Index{testRole.Key.ID: testRole}
	testSession = wire.Session{Name: "pod", Subject: "system:serviceaccount:shop:api", Ends: time.Unix(1_800_000_000, 0)}
)

// Nodes of different releases verify each other's sessions.
const (
	goldenKey    = "SQSD0AAAAAAAAAAAAAAAMFRGGZDFMZTWQ2LK"
	goldenToken  = "s1.1800000000.cG9k.c3lzdGVtOnNlcnZpY2VhY2NvdW50OnNob3A6YXBp"
	goldenSecret = "fT4vhEmj07u+6ewgCbOMpluhLbgLmgFGoZB9Rhxa"
)

func TestSessionFormatIsStable(t *testing.T) {
	want := Credentials{testSession, testRole.Key.ID, goldenKey, goldenSecret, goldenToken}
	if got := testRole.Open(testSession, strings.NewReader("abcdefghij")); got != want {
		t.Errorf("opened %+v, want %+v", got, want)
	}
	if got, err := testIndex.Resume(goldenKey, goldenToken, testSession.Ends); err != nil || got != want {
		t.Errorf("resumed %+v, %v", got, err)
	}
}

func TestSessionIsAcceptedFiveMinutesLonger(t *testing.T) {
	_, late := testIndex.Resume(goldenKey, goldenToken, testSession.Ends.Add(5*time.Minute-time.Second))
	_, tooLate := testIndex.Resume(goldenKey, goldenToken, testSession.Ends.Add(5*time.Minute))
	if late != nil || tooLate == nil || tooLate.Code != wire.ExpiredToken {
		t.Errorf("got %v, and a second later %v", late, tooLate)
	}
}

func TestOnlyNarrowerTrustEndsSessions(t *testing.T) {
	before := Trust{"cluster", "sqsd", []string{"shop:api", "mail:*"}}
	for name, c := range map[string]struct {
		after Trust
		ends  bool
	}{
		"reordered":               {Trust{"cluster", "sqsd", []string{"mail:*", "shop:api"}}, false},
		"subject added":           {Trust{"cluster", "sqsd", []string{"shop:api", "mail:*", "ci"}}, false},
		"subject becomes pattern": {Trust{"cluster", "sqsd", []string{"shop:*", "mail:*"}}, false},
		"subject removed":         {Trust{"cluster", "sqsd", []string{"mail:*"}}, true},
		"pattern narrowed":        {Trust{"cluster", "sqsd", []string{"shop:api", "mail:?"}}, true},
		"other issuer":            {Trust{"github", "sqsd", before.Subjects}, true},
		"other audience":          {Trust{"cluster", "queues", before.Subjects}, true},
	} {
		r := Role{Trust: before, Key: testRole.Key}
		if r.SetTrust(c.after, NewKey(rand.Reader)); (r.Key != testRole.Key) != c.ends || !IsKeyID(r.Key.ID) {
			t.Errorf("%s: the key is now %s", name, r.Key.ID)
		}
	}
}

func FuzzSession(f *testing.F) {
	f.Add(goldenKey, goldenToken)
	f.Fuzz(func(t *testing.T, accessKey, token string) {
		c, err := testIndex.Resume(accessKey, token, testSession.Ends)
		isAltered := accessKey != goldenKey || token != goldenToken
		if err == nil && isAltered && c.Secret == goldenSecret {
			t.Errorf("%q and %q have the secret of another session", accessKey, token)
		}
		if again, ok := decodeToken(encodeToken(c.Session)); err == nil && (!ok || again != c.Session) {
			t.Errorf("%+v became %+v", c.Session, again)
		}
	})
}
