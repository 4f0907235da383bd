package users

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"

	"sqsd/cmd/sqsd/internal/config/reload"
	"sqsd/node/access/iam"
	"sqsd/node/settings"
	"sqsd/wire/sigv4"
)

// Package settings decides what the profiles of the credentials file grant, so that one node's file can neither revive nor change an
// access key of the cluster.

// Follow makes the registry use the cluster's account, region and profiles. It must precede OpenFile.
func (r *Registry) Follow(agreement *settings.Agreement) {
	r.agreement = agreement
	agreement.Observe(func(v *settings.View) {
		r.mu.Lock()
		defer r.mu.Unlock()
		if old := r.account.Swap(&v.Policies.Account); *old != v.Policies.Account && r.latest.Version > 0 {
			r.indexReplicated()
		}
		r.indexFile(v)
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

	texts := map[string]string{} // of the policy files
	policy := func(file string) (_ string, err error) {
		if _, known := texts[file]; !known {
			texts[file], err = read(reload.File{Name: filepath.Join(filepath.Dir(name), file)})
		}
		return texts[file], err
	}

	var file []settings.Profile
	var names []string
	for _, p := range profiles {
		if _, err := r.account.Load().User(p.name, p.policies(), policy); err != nil {
			return fmt.Errorf("%s: profile %s: %w", name, p.name, err)
		}
		if p.isQuoted() {
			r.logger.Warn("a secret is quoted; the quotes are part of it, but some SDKs strip them: remove them from all copies of the file",
				"file", name, "profile", p.name)
		}

		rights := settings.Rights{Name: p.name, Expires: p.Expires}
		for _, name := range p.policies() {
			rights.Policies = append(rights.Policies, settings.Policy{Name: name, Text: texts[name]})
		}
		file = append(file, settings.Profile{AccessKey: p.accessKey, Secret: p.Secret, SessionToken: p.SessionToken, Rights: rights})
		names = append(names, p.name)
	}

	if r.agreement != nil {
		r.agreement.Configure(func(own *settings.Local) { own.SetProfiles(file) })
	} else {
		alone := settings.View{Policies: iam.NewCache(*r.account.Load())}
		alone.Own.SetProfiles(file)
		r.indexFile(&alone)
	}

	slices.Sort(names)
	r.logger.Info("loaded credentials file", "file", name, "profiles", names)
	return nil
}

func (r *Registry) indexFile(v *settings.View) {
	holders := map[string]holder{}
	for key, g := range v.Grants() {
		holders[key] = holder{sigv4.Credential{Secret: g.Secret, SessionToken: g.SessionToken, Expires: g.Expires}, g.User}
	}
	r.file.Store(&holders)
}
