package textfile

import "encoding/json"

// ReadSignedJSON reads a JSON file whose bytes a signature covers. Valid JSON is returned unchanged. Anything else is normalized,
// which undoes the re-encoding by a shell or an editor.
func ReadSignedJSON(path string) ([]byte, error) {
	raw, err := ReadVerbatim(path, Limit)
	if err != nil || json.Valid(raw) {
		return raw, err
	}
	return Normalize(raw), nil
}
