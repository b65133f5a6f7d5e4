package export

import (
	"compress/gzip"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"

	"github.com/theseusd/theseus/model"
)

// workHeader names the protected header in which releases 1.4 to 1.7 put the whole work of each host: a JSON array in
// the order of the members, compressed with gzip, in base64. Their payload has only the fields of protocol level 8.
const workHeader = "theseus-work"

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
