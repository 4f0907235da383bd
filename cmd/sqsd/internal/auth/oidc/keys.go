package oidc

import (
	"crypto/rsa"
	"errors"
	"slices"
	"strings"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"
)

// An issuer's keys are stored in every shard, and a token without a key ID is tried with each of them.
const maxKeys, maxKeySetBytes, minRSABits, maxRSABits = 100, 64 << 10, 2048, 8192

// parseKeys returns the public signing keys of a JSON Web Key Set. As RFC 7517 requires, it skips those that it cannot use.
func parseKeys(text []byte) (keys []jose.JSONWebKey, err error) {
	var set struct {
		Keys []jsontext.Value `json:"keys"`
	}
	if json.Unmarshal(text, &set) != nil {
		return nil, errors.New(`the keys must be a JSON Web Key Set, such as {"keys": [{"kty": "RSA", …}]}`)
	}
	if len(set.Keys) > maxKeys {
		return nil, errors.New("the key set has more than 100 keys")
	}
	for _, raw := range set.Keys {
		var k jose.JSONWebKey
		if k.UnmarshalJSON(raw) == nil && isSigningKey(&k) {
			keys = append(keys, jose.JSONWebKey{Key: k.Key, KeyID: k.KeyID, Algorithm: k.Algorithm})
		}
	}
	if len(keys) == 0 {
		return nil, errors.New("the key set has no public signing key: RSA of 2048 to 8192 bits, ECDSA or Ed25519")
	}
	return keys, nil
}

func isSigningKey(k *jose.JSONWebKey) bool {
	if !k.IsPublic() || !k.Valid() || k.Use == "enc" {
		return false
	}
	key, isRSA := k.Key.(*rsa.PublicKey)
	return !isRSA || (key.N.BitLen() >= minRSABits && key.N.BitLen() <= maxRSABits)
}

// canonicalKeys gives equal key sets the same text, so that only a real change is written to the log. It omits certificates.
func canonicalKeys(text []byte) (string, error) {
	keys, err := parseKeys(text)
	if err != nil {
		return "", err
	}
	var all []string
	for _, k := range keys {
		encoded, err := k.MarshalJSON()
		if err != nil {
			return "", err
		}
		all = append(all, string(encoded))
	}
	slices.Sort(all)
	set := `{"keys":[` + strings.Join(slices.Compact(all), ",") + `]}`
	if len(set) > maxKeySetBytes {
		return "", errors.New("the key set is larger than 64 KiB, even without its certificates")
	}
	return set, nil
}

// KeyCount returns the number of the issuer's stored keys.
func (i Issuer) KeyCount() int {
	keys, _ := parseKeys([]byte(i.Keys))
	return len(keys)
}
