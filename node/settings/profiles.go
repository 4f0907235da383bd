package settings

import (
	"crypto/sha256"
	"fmt"
	"slices"
	"strings"
)

// A profile's fingerprint is its access key, a colon and a hash. Once a majority has had a profile, the cluster decides what its access key
// may do, also after its removal. Any other profile is local to the nodes that have it.

const (
	profilesName = "credentials:profiles"
	// revokedName lists the digests of the access keys that the cluster has removed, oldest first. Only records have it, not votes.
	revokedName = "credentials:revoked"
	maxRevoked  = 1000
	// unshared is the value of a profile that the only node of a cluster has added. Nodes that join without it do not revoke it.
	unshared = "1"
)

// keyDigest identifies the access key of a profile in a fixed number of bytes.
func keyDigest(profile string) string {
	if i := strings.LastIndexByte(profile, ':'); i >= 0 {
		profile = profile[:i]
	}
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(profile)))
}

func keyDigests(profiles []string) map[string]bool {
	all := map[string]bool{}
	for _, p := range profiles {
		all[keyDigest(p)] = true
	}
	return all
}

// trackProfiles adds the history of the profiles to the values that succeed r.
func (r Record) trackProfiles(next Values, nodes int) {
	profiles := next.elements(profilesName)
	for _, p := range profiles {
		if name := profilesName + "/" + p; nodes == 1 && r.Values[name] != present {
			next[name] = unshared
		}
	}
	revoked, inUse := strings.Fields(r.Values[revokedName]), keyDigests(profiles)
	for _, p := range r.Values.elements(profilesName) {
		if nodes == 1 || r.Values[profilesName+"/"+p] == present {
			revoked = append(revoked, keyDigest(p))
		}
	}
	if revoked = slices.DeleteFunc(revoked, func(key string) bool { return inUse[key] }); len(revoked) > 0 {
		next[revokedName] = strings.Join(revoked[max(0, len(revoked)-maxRevoked):], " ")
	}
}

// splitOwnProfiles separates the node's profiles by whether the cluster has, or has had, their access key.
func (v *View) splitOwnProfiles() (shared, local []string) {
	taken := keyDigests(v.Profiles)
	for key := range strings.FieldsSeq(v.agreed[revokedName]) {
		taken[key] = true
	}
	for _, p := range v.Own.Profiles {
		if taken[keyDigest(p)] {
			shared = append(shared, p)
		} else {
			local = append(local, p)
		}
	}
	return shared, local
}

// ValidProfiles returns the profiles that this node may accept: the cluster's, and its local ones.
func (v *View) ValidProfiles() []string {
	_, local := v.splitOwnProfiles()
	return slices.Concat(v.Profiles, local)
}
