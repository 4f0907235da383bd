package roles

import (
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"io"
	"strconv"
	"strings"
	"time"

	"sqsd/wire"
)

// grace is how long a session is accepted after its stated end. The Go SDK renews only then, and a client's clock may be behind.
const grace = 5 * time.Minute

// tokenVersion starts a session token, which is "s1.END.NAME.SUBJECT": Unix seconds, and two texts in URL-safe base64.
const tokenVersion = "s1"

var tokenText = base64.RawURLEncoding

// Credentials are the temporary credentials of a session.
type Credentials struct {
	wire.Session
	KeyID                    string // of the role
	AccessKey, Secret, Token string
}

// Open starts a session. The caller must have checked the role's trust.
func (r *Role) Open(s wire.Session, random io.Reader) Credentials {
	s.Ends = time.Unix(s.Ends.Unix(), 0)
	// The nonce is essential: after one ExpiredToken, some SDKs refuse an access key that they have seen before.
	return r.derive(s, r.Key.ID+randomText(random, nonceBytes), encodeToken(s))
}

func (r *Role) derive(s wire.Session, accessKey, token string) Credentials {
	mac := hmac.New(sha256.New, []byte(r.Key.Secret))
	mac.Write([]byte(accessKey + "/" + token)) // a signature's access key cannot contain a slash
	const secretBytes = 30                     // 40 characters, as on AWS
	return Credentials{s, r.Key.ID, accessKey, base64.StdEncoding.EncodeToString(mac.Sum(nil)[:secretBytes]), token}
}

// Knows reports whether the index has the role of a session's access key.
func (x Index) Knows(accessKey string) bool {
	return IsSessionKey(accessKey) && x[accessKey[:keyLength]] != nil
}

// Resume returns the credentials that a request claims to have. Only its signature proves the claim: an altered access key or token has
// another secret.
func (x Index) Resume(accessKey, token string, now time.Time) (Credentials, *wire.Error) {
	s, ok := decodeToken(token)
	if !ok || !IsSessionKey(accessKey) {
		return Credentials{}, wire.InvalidToken()
	}

	r, err := x.Resolve(accessKey[:keyLength])
	if err != nil {
		return Credentials{}, err
	}
	if !now.Before(s.Ends.Add(grace)) {
		return Credentials{}, wire.TokenExpired()
	}

	return r.derive(s, accessKey, token), nil
}

func encodeToken(s wire.Session) string {
	return strings.Join([]string{
		tokenVersion, strconv.FormatInt(s.Ends.Unix(), 10), tokenText.EncodeToString([]byte(s.Name)), tokenText.EncodeToString([]byte(s.Subject)),
	}, ".")
}

func decodeToken(token string) (s wire.Session, ok bool) {
	parts := strings.SplitN(token, ".", 4)
	if len(parts) != 4 || parts[0] != tokenVersion {
		return s, false
	}

	ends, endsErr := strconv.ParseUint(parts[1], 10, 40)
	name, nameErr := tokenText.DecodeString(parts[2])
	subject, subjectErr := tokenText.DecodeString(parts[3])
	s = wire.Session{Name: string(name), Subject: string(subject), Ends: time.Unix(int64(ends), 0)}
	return s, endsErr == nil && nameErr == nil && subjectErr == nil
}
