package export

import (
	"bytes"
	"compress/gzip"
	"errors"
	"strings"
	"testing"

	"github.com/theseusd/theseus/model"
)

func TestRead_ExplainsCompressedOrReencodedFile(t *testing.T) {
	var plain, packed bytes.Buffer
	_, err := NewBackupWriter(&plain, model.BackupHeader{Format: BackupFormat}).Close()
	zip := gzip.NewWriter(&packed)
	_, zipErr := zip.Write(plain.Bytes())
	if err := errors.Join(err, zipErr, zip.Close()); err != nil {
		t.Fatal(err)
	}
	for want, file := range map[string]string{
		"CRLF":            strings.ReplaceAll(plain.String(), "\n", "\r\n"),
		"gunzip":          packed.String(),
		"byte-order mark": "\ufeff" + plain.String(),
	} {
		if _, err := ReadBackup(strings.NewReader(file), nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}
