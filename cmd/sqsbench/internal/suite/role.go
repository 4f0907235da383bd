package suite

import (
	"crypto/ed25519"
	"encoding/json"
	"encoding/xml"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"path/filepath"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/go-jose/go-jose/v4"
	"github.com/go-jose/go-jose/v4/jwt"

	"sqsd/cmd/sqsbench/internal/client"
	"sqsd/jepsen/harness"
)

// identity is how a side's clients sign, if not with the key of the credentials file.
type identity int

const (
	withStoredKey identity = iota + 1
	withRole
)

// signAs makes the clients of a running server sign as a replicated user or role with a policy.
func (s *servers) signAs(who identity, policy, program, dataDir string) error {
	admin := func(args ...string) ([]byte, error) {
		return harness.Output(program, append(args, "--data-dir", dataDir)...)
	}
	create := s.createKey
	if who == withRole {
		create = s.assumeRole
	}

	key, err := create(admin, policy)
	s.signer = client.NewSigner(key, "us-east-1")
	return err
}

type adminCommand func(args ...string) (output []byte, err error)

func (*servers) createKey(admin adminCommand, policy string) (key aws.Credentials, err error) {
	var output []byte
	for _, args := range [][]string{{"user", "add", "app"}, {"user", "policy", "app", policy}, {"key", "create", "app", "-o", "json"}} {
		if output, err = admin(args...); err != nil {
			return key, err
		}
	}
	err = json.Unmarshal(output, &key)
	return key, err
}

func (s *servers) assumeRole(admin adminCommand, policy string) (key aws.Credentials, err error) {
	const issuer, subject = "https://issuer.invalid", "system:serviceaccount:default:app"
	public, private, _ := ed25519.GenerateKey(nil)                                         // cannot fail
	keys, _ := json.Marshal(jose.JSONWebKeySet{Keys: []jose.JSONWebKey{{Key: public}}})    // likewise
	signer, _ := jose.NewSigner(jose.SigningKey{Algorithm: jose.EdDSA, Key: private}, nil) // likewise
	expiry := jwt.NewNumericDate(time.Now().Add(time.Hour))
	claims := jwt.Claims{Issuer: issuer, Subject: subject, Audience: jwt.Audience{"sqsd"}, Expiry: expiry}
	token, _ := jwt.Signed(signer).Claims(claims).Serialize() // likewise

	file := filepath.Join(s.dir, "issuer.json")
	if err := os.WriteFile(file, keys, 0o600); err != nil {
		return key, err
	}
	for _, args := range [][]string{
		{"issuer", "set", "bench", "--url", issuer, "--keys", file},
		{"role", "set", "app", "--issuer", "bench", "--subject", subject, "--policy", policy},
	} {
		if _, err := admin(args...); err != nil {
			return key, err
		}
	}

	return s.exchange(token)
}

func (s *servers) exchange(token string) (key aws.Credentials, err error) {
	resp, err := http.PostForm(s.endpoints[0].String(), url.Values{
		"Action": {"AssumeRoleWithWebIdentity"}, "RoleArn": {"arn:aws:iam::000000000000:role/app"}, "RoleSessionName": {"sqsbench"},
		"WebIdentityToken": {token},
	})
	if err != nil {
		return key, err
	}
	defer resp.Body.Close()

	var result struct {
		Key struct {
			ID                            string `xml:"AccessKeyId"`
			SecretAccessKey, SessionToken string
		} `xml:"AssumeRoleWithWebIdentityResult>Credentials"`
	}
	if err := xml.NewDecoder(resp.Body).Decode(&result); err != nil || result.Key.ID == "" {
		return key, fmt.Errorf("assume a role: %s, %v", resp.Status, err)
	}
	return aws.Credentials{AccessKeyID: result.Key.ID, SecretAccessKey: result.Key.SecretAccessKey, SessionToken: result.Key.SessionToken}, nil
}
