package e2e

import (
	"context"
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"os"
	"testing"

	"github.com/theseusd/theseus/api/apitest"
	"github.com/theseusd/theseus/e2e/generated"
	"github.com/theseusd/theseus/e2e/lab"
)

// upgradedByGenerated is upgraded, with each step asked for by the client that is generated of
// the API's description: stage, check, start, follow, complete.
func upgradedByGenerated(t *testing.T, c *lab.Cluster, b lab.Build, options generated.RunOptions) lab.Status {
	t.Helper()
	ctx := within(t)
	hold := true
	options.Hold = &hold
	client := must[*generated.ClientWithResponses](t)(generated.NewClientWithResponses(followers(t, c)[0].Endpoint(),
		generated.WithHTTPClient(&http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: c.CA}}}),
		generated.WithRequestEditorFn(func(_ context.Context, r *http.Request) error {
			r.Header.Set("Authorization", c.Auth)
			return nil
		})))
	file := must[*os.File](t)(os.Open(archive(t, b)))
	defer file.Close()

	staged := must[*generated.StageUpgradeResponse](t)(client.StageUpgradeWithBodyWithResponse(ctx, nil, "application/octet-stream", file))
	if staged.JSON201 == nil || *staged.JSON201.Path != must[string](t)(lab.FileImage(file.Name())) {
		t.Fatalf("stage: %s %s", staged.Status(), staged.Body)
	}
	checked := must[*generated.CheckUpgradeResponse](t)(client.CheckUpgradeWithResponse(ctx, options))
	if checked.JSON200 == nil || !*checked.JSON200.Ok {
		t.Fatalf("check: %s %s", checked.Status(), checked.Body)
	}
	started := must[*generated.StartUpgradeResponse](t)(client.StartUpgradeWithResponse(ctx, nil, options))
	if started.JSON202 == nil {
		t.Fatalf("start: %s %s", started.Status(), started.Body)
	}
	check(t, lab.Until(ctx, "the upgrade to end", func() (bool, error) {
		shown, err := client.GetUpgradeStatusWithResponse(ctx, nil)
		if err != nil || shown.JSON200 == nil {
			return false, err
		}
		status := (*shown.JSON200.Params)["status"]
		return status == "finished" || status == "failed", nil
	}))
	completed := must[*generated.CompleteUpgradeResponse](t)(client.CompleteUpgradeWithResponse(ctx, nil, generated.CompleteUpgradeJSONRequestBody{}))
	if completed.JSON200 == nil {
		t.Fatalf("complete: %s %s", completed.Status(), completed.Body)
	}
	asDescribed(t, c)
	return followed(t, c)
}

// asDescribed reads all that can be read of a member, and compares it with what that member says
// of its API.
func asDescribed(t *testing.T, c *lab.Cluster) {
	t.Helper()
	ctx := within(t)
	read := func(path string) lab.Answer {
		t.Helper()
		return must[lab.Answer](t)(c.Do(ctx, c.Members[0], get(path)))
	}
	contract := must[*apitest.Contract](t)(apitest.Read(read("/openapi.yaml").Body))
	for _, path := range contract.Readable() {
		a := read(path)
		if err := contract.Compare(httptest.NewRequest("GET", path, http.NoBody), apitest.Answer{Status: a.Status, Header: a.Header, Body: a.Body}); err != nil {
			t.Errorf("%s is answered %d %.1000s: %v", path, a.Status, a.Body, err)
		}
	}
}
