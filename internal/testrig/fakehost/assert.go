package fakehost

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"testing"
)

// Check ends the case on an error.
func (h *Host) Check(err error) {
	h.Helper()
	if err != nil {
		h.Fatal(err)
	}
}

// Says checks that got contains want, in which "..." stands for any text. If want is empty, got must be too.
func (h *Host) Says(got, want string) {
	h.Helper()
	rest, found := got, want != "" || got == ""
	for part := range strings.SplitSeq(want, "...") {
		if found {
			_, rest, found = strings.Cut(rest, part)
		}
	}
	if !found {
		h.Errorf("got %q, want %q", got, want)
	}
}

// Fails is Says for an error.
func (h *Host) Fails(err error, want string) {
	h.Helper()
	h.Says(cmp.Or(err, errors.New("")).Error(), want)
}

// Equal checks that two values print alike, so a nil slice equals an empty one.
func Equal[T any](h *Host, got, want T) {
	h.Helper()
	if fmt.Sprintf("%+v", got) != fmt.Sprintf("%+v", want) {
		h.Errorf("got %+v, want %+v", got, want)
	}
}

// DeepEqual compares two values in a test that needs no Host.
func DeepEqual[T any](t *testing.T, got, want T) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}
