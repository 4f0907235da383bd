package filter

import (
	"fmt"
	"strings"
	"testing"
)

func TestNumericOperatorsOrderNumbersOfAnySize(t *testing.T) {
	ascending := []string{ // each element lists spellings of one number
		"-1e305", "-1e304", "-9223372036854775808", "-9223372036854775807", "-10000000000.00001", "-1e10", "-0.00001", "0 -0 1e-999 0.000004",
		"301.5 3.015e2", "1e10 9999999999.999999 10000000000.000001", "10000000000.00001", "1e11 99999999999.999995 100000000000.000004",
		"1700000000000.2 1700000000000.199999", "9007199254740992", "9007199254740993",
		"1234567890123456789 1234567890123456789.0 1.234567890123456789E+18 0.01234567890123456789e20 12345678901234567890e-1",
		"1234567890123456790", "18446744073709551614", "18446744073709551615", "1e304", "1e305",
	}
	check := func(operand, value string, order int) {
		for member, want := range map[string]bool{
			`%s`: order == 0, `{"numeric":["=",%s]}`: order == 0, `{"anything-but":[%s]}`: order != 0,
			`{"numeric":["<",%s]}`: order < 0, `{"numeric":["<=",%s]}`: order <= 0,
			`{"numeric":[">",%s]}`: order > 0, `{"numeric":[">=",%s]}`: order >= 0,
		} {
			policy := `{"k":[` + fmt.Sprintf(member, operand) + `]}`
			if got := mustParse(t, policy).Matches(Decode(`{"k":` + value + `}`)); got != want {
				t.Errorf("%s on %s = %t, want %t", policy, value, got, want)
			}
		}
	}
	for i, operands := range ascending {
		for operand := range strings.FieldsSeq(operands) {
			check(operand, "-1e999", -1)
			check(operand, "1e99999999999999999999", 1)
			for j, values := range ascending {
				for value := range strings.FieldsSeq(values) {
					check(operand, value, j-i)
				}
			}
		}
	}
}

func TestMatchesAcceptsLargeFloat64(t *testing.T) {
	if !mustParse(t, `{"k":[1700000000000]}`).Matches(map[string]any{"k": 1.7e12}) {
		t.Error("1.7e12 does not match 1700000000000")
	}
}
