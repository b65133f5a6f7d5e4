package strictjson

import (
	"bytes"
	"encoding/json"
	"errors"
	"sync"
)

// Known decodes one value written by Theseus itself. It rejects unknown fields and trailing bytes, and keeps
// numbers as json.Number. It does not check for duplicate keys: use Decode for external input.
func Known(data []byte, v any) error {
	d := decoders.Get().(*decoder)
	d.from.Reset(data)
	begin := d.InputOffset()
	if err := d.Decode(v); err != nil {
		return err // d is at an unknown position, so it is not reused
	}
	switch rest := data[d.InputOffset()-begin:]; {
	case len(bytes.Trim(rest, " \t\r\n")) > 0:
		return errors.New("more bytes after the value")
	case len(rest) == 0 && len(data) <= smallValue:
		d.from.Reset(nil)
		decoders.Put(d)
	}
	return nil
}

// decoder is a reusable json.Decoder. Creating one costs more than decoding a small value.
type decoder struct {
	*json.Decoder
	from bytes.Reader
}

// smallValue is the largest input after which a decoder, with its buffer, returns to the pool.
const smallValue = 16 << 10

// decoders pools decoders that have consumed all of their input.
var decoders = sync.Pool{New: func() any {
	d := &decoder{}
	d.Decoder = json.NewDecoder(&d.from)
	d.DisallowUnknownFields()
	d.UseNumber()
	return d
}}
