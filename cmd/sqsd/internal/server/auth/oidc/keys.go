package oidc

import (
	"crypto/rsa"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/go-jose/go-jose/v4"
	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"sqsd/wire"
)

// An issuer's keys are stored in every shard, and a token without a key ID is tried with each of them.
const maxKeys, maxKeySetBytes, minRSABits, maxRSABits = 100, 64 << 10, 2048, 8192

// maxDocumentValues leaves each key of a full set a hundred members and certificates.
const maxDocumentValues = 100 * maxKeys

// checkShape bounds the memory that a parser needs for an issuer's key set or configuration.
func checkShape(document []byte) error {
	switch shape := wire.MeasureJSON(document); {
	case shape.Depth > wire.MaxJSONDepth:
		return fmt.Errorf("is nested more than %d levels deep", wire.MaxJSONDepth)
	case shape.Values > maxDocumentValues:
		return fmt.Errorf("has more than %d values", maxDocumentValues)
	}
	return nil
}

// parseKeys returns the public signing keys of a JSON Web Key Set. As RFC 7517 requires, it skips those that it cannot use, and says why.
func parseKeys(text []byte) (keys []jose.JSONWebKey, skipped []string, _ error) {
	if err := checkShape(text); err != nil {
		return nil, nil, fmt.Errorf("the key set %w", err)
	}
	var set struct {
		Keys []jsontext.Value `json:"keys"`
	}
	if json.Unmarshal(text, &set) != nil {
		return nil, nil, errors.New(`the keys must be a JSON Web Key Set, such as {"keys": [{"kty": "RSA", …}]}`)
	}
	if len(set.Keys) > maxKeys {
		return nil, nil, errors.New("the key set has more than 100 keys")
	}

	for i, raw := range set.Keys {
		var members keyMembers
		key, err := members.parse(raw)
		if err != nil {
			skipped = append(skipped, fmt.Sprintf("key %d (kid %q) is skipped: %v", i+1, wire.Clip(members.ID), err))
			continue
		}
		keys = append(keys, key)
	}
	if len(keys) == 0 {
		const noKey = "the key set has no public signing key (RSA of 2048 to 8192 bits, ECDSA or Ed25519)"
		return nil, nil, errors.New(strings.Join(append([]string{noKey}, skipped...), "; "))
	}
	return keys, skipped, nil
}

// keyMembers are the members of a JSON Web Key that sqsd uses. go-jose gets no others: it would reject a valid key for a flaw in its
// certificates (x5c, x5t and so on), which several issuers have.
type keyMembers struct {
	ID        string `json:"kid,omitempty"`
	Type      string `json:"kty,omitempty"`
	Use       string `json:"use,omitempty"`
	Algorithm string `json:"alg,omitempty"`
	Modulus   string `json:"n,omitempty"`
	Exponent  string `json:"e,omitempty"`
	Curve     string `json:"crv,omitempty"`
	X         string `json:"x,omitempty"`
	Y         string `json:"y,omitempty"`
	Private   string `json:"d,omitempty"`
}

// parse reads the members of a key, and returns the key unless it must not verify tokens.
func (m *keyMembers) parse(raw []byte) (key jose.JSONWebKey, _ error) {
	switch err := json.Unmarshal(raw, m); {
	case err != nil:
		return key, errors.New("it must be an object whose parameters are strings")
	case m.Use == "enc":
		return key, errors.New("it is for encryption")
	case m.Private != "" || m.Type == "oct":
		return key, errors.New("it is a private or symmetric key, with which every reader could sign")
	}

	used, _ := json.Marshal(m) // strings that were valid JSON
	if err := key.UnmarshalJSON(used); err != nil {
		return key, errors.New(wire.Clip(strings.TrimPrefix(err.Error(), "go-jose/go-jose: ")))
	}
	if !key.IsPublic() || !key.Valid() {
		return key, errors.New("it is not a valid public key")
	}
	if public, isRSA := key.Key.(*rsa.PublicKey); isRSA {
		if bits := public.N.BitLen(); bits < minRSABits || bits > maxRSABits {
			return key, fmt.Errorf("it has %d bits, but RSA needs %d to %d", bits, minRSABits, maxRSABits)
		}
	}
	return jose.JSONWebKey{Key: key.Key, KeyID: key.KeyID, Algorithm: key.Algorithm}, nil
}

// KeySet is the usable part of an issuer's JSON Web Key Set.
type KeySet struct {
	Text    string   // equal sets have the same text, so that only a real change is written to the log
	Skipped []string // describes each of the other keys
}

func canonicalKeys(text []byte) (KeySet, error) {
	keys, skipped, err := parseKeys(text)
	if err != nil {
		return KeySet{}, err
	}
	var all []string
	for _, k := range keys {
		encoded, err := k.MarshalJSON()
		if err != nil {
			return KeySet{}, err
		}
		all = append(all, string(encoded))
	}

	slices.Sort(all)
	set := `{"keys":[` + strings.Join(slices.Compact(all), ",") + `]}`
	if len(set) > maxKeySetBytes {
		return KeySet{}, errors.New("the key set is larger than 64 KiB, even without its certificates")
	}
	return KeySet{set, skipped}, nil
}

// usableKeys returns the keys of a set that was checked when it was fetched or stored.
func usableKeys(text string) []jose.JSONWebKey {
	keys, _, _ := parseKeys([]byte(text))
	return keys
}

// KeyCount returns the number of the issuer's stored keys.
func (i Issuer) KeyCount() int { return len(usableKeys(i.Keys)) }
