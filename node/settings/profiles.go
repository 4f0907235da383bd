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

func accessKey(profile string) string {
	if i := strings.LastIndexByte(profile, ':'); i >= 0 {
		return profile[:i]
	}
	return profile
}

// keyDigest identifies the access key of a profile in a fixed number of bytes.
func keyDigest(profile string) string {
	return fmt.Sprintf("%.8x", sha256.Sum256([]byte(accessKey(profile))))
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

// DescribeProfile names a profile in reports, which need no credentials to read. It omits most of the access key, and the hash, whose
// secret may be guessable. A node does not know the names of the profiles that it lacks.
func (l Local) DescribeProfile(profile string) string {
	const shown = 4
	key, name := []rune(accessKey(profile)), "a profile"
	if known := l.ProfileNames[profile]; known != "" {
		name = "profile " + known
	}
	return fmt.Sprintf("%s (access key ...%s)", name, string(key[max(0, len(key)-shown):]))
}

// profileMismatches says how the node's credentials file differs from the cluster's.
func (v *View) profileMismatches() string {
	var all []string
	shared, _ := v.splitOwnProfiles()
	own, inUse := keyDigests(shared), keyDigests(v.Profiles)
	for _, p := range shared {
		if !inUse[keyDigest(p)] {
			all = append(all, "has "+v.Own.DescribeProfile(p)+", which the cluster has removed")
		} else if !slices.Contains(v.Profiles, p) {
			all = append(all, "differs from the cluster in "+v.Own.DescribeProfile(p))
		}
	}
	for _, p := range v.Profiles {
		if !own[keyDigest(p)] {
			all = append(all, "lacks "+v.Own.DescribeProfile(p))
		}
	}
	return strings.Join(all, ", and ")
}
