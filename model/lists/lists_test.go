package lists

import (
	"reflect"
	"strings"
	"testing"
)

func TestResults(t *testing.T) {
	words := []string{"bb", "a", "cc", "d"}
	length := func(word string) int { return len(word) }
	isShort := func(word string) bool { return len(word) == 1 }
	isLong := func(word string) bool { return len(word) > 2 }
	pointers := []*string{&words[0], &words[1], &words[3]}

	for _, c := range []struct {
		name      string
		got, want any
	}{
		{"Filter keeps the order", Filter(words, isShort), []string{"a", "d"}},
		{"Filter without a match is nil", Filter(words, isLong), []string(nil)},
		{"Map keeps the order", Map(words, length), []int{2, 1, 2, 1}},
		{"Map of nothing is nil", Map([]string{}, strings.ToUpper), []string(nil)},
		{"Find returns the first match", Find(pointers, func(word *string) bool { return isShort(*word) }), &words[1]},
		{"Find without a match is nil", Find(pointers, func(word *string) bool { return isLong(*word) }), (*string)(nil)},
		{"Count", Count(words, isShort), 2},
		{"Sum", Sum(words, length), 6},
		{"Max", Max(words, length), 2},
		{"Max of nothing is zero", Max(nil, length), 0},
		{"AppendNew skips repeated values", AppendNew([]int{1}, 2, 1, 2), []int{1, 2}},
		{"GroupBy orders groups by their first elements", GroupBy(words, length), [][]string{{"bb", "cc"}, {"a", "d"}}},
	} {
		t.Run(c.name, func(t *testing.T) {
			if !reflect.DeepEqual(c.got, c.want) {
				t.Errorf("got %#v, want %#v", c.got, c.want)
			}
		})
	}
}
