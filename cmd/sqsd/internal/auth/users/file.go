package users

import (
	"context"
	"crypto/sha256"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"github.com/go-json-experiment/json/jsontext"

	"sqsd/cmd/sqsd/internal/config/reload"
	"sqsd/node/settings"
	"sqsd/wire"
)

// Package settings decides which profiles of the credentials file are valid, so that one node's file can neither revive nor change an
// access key of the cluster.

// credentialsFile is a valid version of the file.
type credentialsFile struct {
	profiles map[string]profile // by fingerprint
	policies map[string]string  // the texts of the policy files, by name
}

// Follow makes the registry use the cluster's account, region and profiles. It must precede OpenFile.
func (r *Registry) Follow(agreement *settings.Agreement) {
	r.agreement = agreement
	agreement.Observe(func(v *settings.View) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if old := r.account.Swap(&v.Policies.Account); *old != v.Policies.Account && r.latest.Version > 0 {
			r.indexReplicated()
		}
		r.indexFile(v.ValidProfiles())
	})
}

// OpenFile loads a credentials file, and reloads it until ctx ends whenever it or one of its policy files changes.
func (r *Registry) OpenFile(ctx context.Context, name string) error {
	return reload.Watch(ctx, r.logger, func(read reload.Read) error { return r.useFile(name, read) })
}

// useFile replaces the previous version of the file and its policies.
func (r *Registry) useFile(name string, read reload.Read) error {
	text, err := read(reload.File{Name: name, Secret: true})
	if err != nil {
		return err
	}
	profiles, err := parseProfiles(text)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	f := credentialsFile{map[string]profile{}, map[string]string{}}
	policy := func(file string) (_ string, err error) {
		if _, known := f.policies[file]; !known {
			f.policies[file], err = read(reload.File{Name: filepath.Join(filepath.Dir(name), file)})
		}
		return f.policies[file], err
	}
	names := map[string]string{}
	for _, p := range profiles {
		if _, err := r.account.Load().User(p.name, p.policies(), policy); err != nil {
			return fmt.Errorf("%s: profile %s: %w", name, p.name, err)
		}
		if p.isQuoted() {
			r.logger.Warn("a secret is quoted; the quotes are part of it, but some SDKs strip them: remove them from all copies of the file",
				"file", name, "profile", p.name)
		}
		id := f.fingerprint(p)
		f.profiles[id], names[id] = p, p.name
	}
	fingerprints := slices.Sorted(maps.Keys(names))
	r.mu.Lock()
	if r.loaded = f; r.agreement == nil {
		r.indexFile(fingerprints)
	}
	r.mu.Unlock()
	if r.agreement != nil {
		r.agreement.Configure(func(own *settings.Local) { own.Profiles, own.ProfileNames = fingerprints, names })
	}
	r.logger.Info("loaded credentials file", "file", name, "profiles", slices.Sorted(maps.Values(names)))
	return nil
}

// fingerprint returns a profile's access key and a hash of all that decides its access. Nodes compare it, so it must not change.
func (f credentialsFile) fingerprint(p profile) string {
	policies := slices.Clone(p.policies())
	for i, name := range policies {
		if text, isFile := f.policies[name]; isFile {
			document := jsontext.Value(text)
			_ = document.Compact() // on an error it stays as it is
			policies[i] = string(document)
		}
	}
	slices.Sort(policies)
	sum := sha256.Sum256(fmt.Appendf(nil, "%q %q %q %d %q", p.name, p.Secret, p.SessionToken, p.Expires.Unix(), policies))
	return fmt.Sprintf("%s:%x", p.accessKey, sum[:16])
}

// indexFile enables the profiles with the given fingerprints. The caller holds r.mu.
func (r *Registry) indexFile(valid []string) {
	holders, account := map[string]holder{}, r.account.Load()
	for _, id := range valid {
		if p, ok := r.loaded.profiles[id]; ok {
			user, err := account.User(p.name, p.policies(), func(file string) (string, error) { return r.loaded.policies[file], nil })
			if err != nil {
				user = account.DeniedUser(p.name, err)
			}
			holders[p.accessKey] = holder{p.Credential, user}
		}
	}
	r.file.Store(&holders)
}

// checkNotElsewhere returns a retryable error for an access key that this node cannot use, if other nodes can.
func (r *Registry) checkNotElsewhere(accessKey string) *wire.Error {
	if r.agreement == nil {
		return nil
	}
	agreed := r.agreement.View().Profiles
	if i, _ := slices.BinarySearch(agreed, accessKey+":"); i == len(agreed) || !strings.HasPrefix(agreed[i], accessKey+":") {
		return nil
	}
	return settings.Unavailable(fmt.Errorf("this node's --credentials file lacks the cluster's profile for the access key %s", accessKey))
}
