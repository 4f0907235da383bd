package iam

import "testing"

func TestNamesRole(t *testing.T) {
	account := Account{ID: "000000000000"}
	for value, want := range map[string]bool{
		`arn:aws:iam::000000000000:role/shop`: true, `arn:aws:iam::000000000000:role\/shop`: true, `arn:aws:iam::*:role/*`: true,
		`*role/sh*`: true, `arn:aws:iam::000000000000:*/shop`: true,
		`*`: false, `arn:aws:iam::000000000000:*`: false, `arn:aws:iam::000000000000:role/shop2`: false,
		`arn:aws:iam::111111111111:role/shop`: false,
	} {
		if got := account.NamesRole(`{"Statement": [{"Principal": {"AWS": ["`+value+`"]}}]}`, "shop"); got != want {
			t.Errorf("%s: got %t", value, got)
		}
	}
}

func TestUserName(t *testing.T) {
	for resource, want := range map[string]string{"user/shop": "shop", "user/team:app": "team:app", "role/shop": "role/shop"} {
		if got := (User{ARN: "arn:aws:iam::000000000000:" + resource}).Name(); got != want {
			t.Errorf("%s is named %q, want %q", resource, got, want)
		}
	}
}

func TestNamesUser(t *testing.T) {
	account := Account{ID: "000000000000"}
	for element, want := range map[string]bool{
		`"Principal": {"AWS": "arn:aws:iam::000000000000:user/Ann"}`:        true,
		`"Condition": {"ArnLike": {"aws:PrincipalArn": "*:user/A*"}}`:       true,
		`"Condition": {"StringEquals": {"aws:UserName": ["bob", "Ann"]}}`:   true,
		`"Condition": {"StringLike": {"aws:username": "*"}}`:                false,
		`"Principal": {"AWS": ["*", "arn:aws:iam::000000000000:user/*"]}`:   false,
		`"Principal": {"AWS": "arn:aws:iam::000000000000:role/Ann"}`:        false,
		`"Sid": "Ann", "Principal": {"AWS": "arn:aws:iam::*:user/Annette"}`: false,
	} {
		if got := account.NamesUser(`{"Statement": [{`+element+`}]}`, "Ann"); got != want {
			t.Errorf("%s: got %t", element, got)
		}
	}
}
