// Command generatedclient upgrades a cluster with a client that oapi-codegen generates from
// api/openapi.yaml, as a third party would. Its test generates client.go and builds it.
//
//	AUTHORIZATION=... SSL_CERT_FILE=... generatedclient URL PACKAGE IMAGE
package main

import (
	"context"
	"log"
	"net/http"
	"os"
	"time"
)

func must[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}

func main() {
	ctx, url, file, image := context.Background(), os.Args[1], must(os.Open(os.Args[2])), os.Args[3]
	client := must(NewClientWithResponses(url, WithRequestEditorFn(func(_ context.Context, r *http.Request) error {
		r.Header.Set("Authorization", os.Getenv("AUTHORIZATION"))
		return nil
	})))
	hold, probation, ignore := true, "0s", []string{"issues"}
	options := RunOptions{Hold: &hold, Probation: &probation, Ignore: &ignore}

	if r := must(client.StageUpgradeWithBodyWithResponse(ctx, nil, "application/octet-stream", file)); r.JSON201 == nil || *r.JSON201.Path != image {
		log.Fatalf("stage: %s %s", r.Status(), r.Body)
	}
	if r := must(client.CheckUpgradeWithResponse(ctx, nil, options)); r.JSON200 == nil || !*r.JSON200.Ok {
		log.Fatalf("check: %s %s", r.Status(), r.Body)
	}
	if r := must(client.StartUpgradeWithResponse(ctx, nil, options)); r.JSON202 == nil {
		log.Fatalf("start: %s %s", r.Status(), r.Body)
	}
	for !ended(ctx, client) {
		time.Sleep(50 * time.Millisecond)
	}
	if r := must(client.CompleteUpgradeWithResponse(ctx, nil, CompleteUpgradeJSONRequestBody{})); r.JSON200 == nil {
		log.Fatalf("complete: %s %s", r.Status(), r.Body)
	}
}

// ended reports whether the upgrade has ended. A failed request counts as not ended, since the member
// restarts during the upgrade.
func ended(ctx context.Context, client *ClientWithResponses) bool {
	r, err := client.GetUpgradeStatusWithResponse(ctx, nil)
	if err != nil || r.JSON200 == nil {
		return false
	}
	status := (*r.JSON200.Params)["status"]
	return status == "finished" || status == "failed"
}
