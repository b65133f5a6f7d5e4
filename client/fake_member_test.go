package client_test

import (
	"crypto/sha256"
	"encoding/pem"
	"fmt"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"sync/atomic"

	"github.com/theseusd/theseus/client"
)

// Params of the tracking profile.
const (
	stagedState   = `{"status":"staged","from-version":"1.0.0","to-version":"1.1.0"}`
	workingState  = `{"status":"working","from-version":"1.0.0","to-version":"1.1.0","progress":33}`
	finishedState = `{"status":"finished","from-version":"1.0.0","to-version":"1.1.0","progress":100,"outcome":"soaking"}`
)

// fakeMember serves canned responses for the examples. Each status or run request gets the next
// of the states, and the last one repeats. Without states there is no upgrade.
func fakeMember(states ...string) (c *client.Client, stop func()) {
	var requests atomic.Int64
	state := func(w http.ResponseWriter, _ *http.Request) {
		if len(states) == 0 {
			http.Error(w, `{"Type":"not-found","Messages":["no upgrade is staged"]}`, http.StatusNotFound)
			return
		}
		fmt.Fprintf(w, `{"Params":%s}`, states[min(int(requests.Add(1)), len(states))-1])
	}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /api/v3/system/upgrade/status", state)
	mux.HandleFunc("POST /api/v3/system/upgrade/run", state)
	mux.HandleFunc("POST /api/v3/system/upgrade/stage", func(w http.ResponseWriter, r *http.Request) {
		sum := sha256.New()
		size, err := io.Copy(sum, r.Body)
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		w.WriteHeader(http.StatusCreated)
		fmt.Fprintf(w, `{"Path":"sha256:%x","Size":%d}`, sum.Sum(nil), size)
	})
	mux.HandleFunc("GET /api/v3/services", func(w http.ResponseWriter, _ *http.Request) {
		fmt.Fprint(w, `[{"Name":"etcd","Version":"3.5.16","Members":[
			{"Name":"n1","Version":"3.5.16","Healthy":true},
			{"Name":"n2","Version":"3.5.16","Healthy":false}]}]`)
	})

	server := httptest.NewTLSServer(mux)
	ca := pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw})
	c, err := client.New(client.Config{Endpoint: server.URL, CA: ca})
	if err != nil {
		log.Fatal(err)
	}
	return c, server.Close
}
