package export

import (
	"bytes"
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/theseusd/theseus/model"
)

// workHeader names the protected header with the whole work of each host: a JSON array in the order of the members,
// compressed with gzip, in base64. The payload has only the fields of protocol level 8, because the readers of that
// level reject any other.
const workHeader = "theseus-work"

// splitWork returns a receipt's payload and its workHeader, which is empty if the payload lacks nothing.
func splitWork(whole model.Receipt) (payload model.Receipt, header string, err error) {
	payload = whole
	payload.Members = slices.Clone(whole.Members)
	var work []*model.HostWork
	for i, m := range whole.Members {
		work = append(work, m.Host)
		payload.Members[i].Host = atLevel8(m.Host)
	}
	if reflect.DeepEqual(payload, whole) {
		return payload, "", nil
	}
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	if err := json.NewEncoder(w).Encode(work); err != nil {
		return payload, "", err
	}
	err = w.Close()
	return payload, base64.StdEncoding.EncodeToString(packed.Bytes()), err
}

func atLevel8(w *model.HostWork) *model.HostWork {
	if w == nil {
		return nil
	}
	old := &model.HostWork{LeftOut: w.LeftOut, Restart: w.Restart, Reboot: w.Reboot, NeedsReboot: w.NeedsReboot,
		Stage: w.Stage, Since: w.Since, Before: w.Before, After: w.After}
	for _, p := range w.Packages {
		old.Packages = append(old.Packages, model.PackageChange{Name: p.Name, From: p.From, To: p.To, Security: p.Security, LeftOut: p.LeftOut})
	}
	return old
}

// joinWork completes a verified receipt from its workHeader. It ignores the fields of later releases.
func joinWork(r *model.Receipt, header string) error {
	unpacked, err := gzip.NewReader(base64.NewDecoder(base64.StdEncoding, strings.NewReader(header)))
	if err != nil {
		return err
	}
	var work []*model.HostWork
	if err := json.NewDecoder(unpacked).Decode(&work); err != nil {
		return err
	}
	if len(work) != len(r.Members) {
		return fmt.Errorf("it describes %d hosts, not %d", len(work), len(r.Members))
	}
	for i := range work {
		r.Members[i].Host = work[i]
	}
	return nil
}
