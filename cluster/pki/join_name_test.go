package pki

import "testing"

func TestRequestCheck_Name(t *testing.T) {
	for name, ok := range map[string]bool{"n1": true, "db 1.example_com": true, "zürich-1": false, "n1\r": false, " n1": false} {
		r := JoinRequest{ID: "01234567-89ab-cdef-0123-456789abcdef", Name: name, API: "https://n1:8092", Raft: "n1:8093", Incarnation: "1"}
		if err := r.Check(); (err == nil) != ok {
			t.Errorf("%q: %v", name, err)
		}
	}
}
