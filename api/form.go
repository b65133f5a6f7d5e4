package api

import (
	"bufio"
	"bytes"
	"errors"
	"io"
	"mime"
	"mime/multipart"
	"net/http"
	"slices"

	"github.com/theseusd/theseus/model"
)

// uploadBody is the file that a request carries: its body, or the only part of a form (curl -F).
type uploadBody struct {
	io.Reader
	form       bool
	urlencoded bool // sent as URL-encoded, as curl does with both -d and --data-binary
	started    bool // bytes were read
	lineEnds   bool // a CR or LF byte was read
}

func openUpload(r *http.Request) (*uploadBody, error) {
	kind, params, _ := mime.ParseMediaType(r.Header.Get("Content-Type")) // with any type other than a form, the body is the file itself
	if kind != "multipart/form-data" {
		return &uploadBody{Reader: r.Body, urlencoded: kind == "application/x-www-form-urlencoded"}, nil
	}
	body := bufio.NewReader(r.Body)
	head, err := body.Peek(2)
	if err != nil && !errors.Is(err, io.EOF) {
		return nil, badForm(err)
	}
	if string(head) != "--" && string(head) != "\r\n" { // some clients send a bare file with this type
		return &uploadBody{Reader: body}, nil
	}
	if r.Header.Get("Content-Range") != "" {
		return nil, model.Problemf(model.Malformed, "Content-Range: a part cannot be sent as a form: send its bytes as the body, as in curl --data-binary @FILE")
	}
	form := multipart.NewReader(body, params["boundary"])
	part, err := form.NextPart()
	if err != nil {
		return nil, badForm(err)
	}
	return &uploadBody{Reader: &formFile{part: part, form: form, body: body}, form: true}, nil
}

func (b *uploadBody) Read(p []byte) (int, error) {
	n, err := b.Reader.Read(p)
	b.started = b.started || n > 0
	b.lineEnds = b.lineEnds || bytes.ContainsAny(p[:n], "\r\n")
	return n, err
}

// explain adds a hint to err if the file was probably damaged by curl -d, which removes line ends.
func (b *uploadBody) explain(err error) error {
	var p *model.Problem
	if !b.urlencoded || !b.started || b.lineEnds || !errors.As(err, &p) || p.Kind != model.Malformed && p.Kind != model.Refused {
		return err
	}
	explained := *p
	explained.Messages = append(slices.Clip(p.Messages), "the body has no CR or LF byte, and curl -d removes those: send the file with curl --data-binary @FILE")
	return &explained
}

// formFile reads the first part of a form. It ends without an error only if no other part follows.
type formFile struct {
	part *multipart.Part
	form *multipart.Reader
	body io.Reader
	end  error
}

func (f *formFile) Read(p []byte) (n int, err error) {
	if f.end != nil {
		return 0, f.end
	}
	if n, f.end = f.part.Read(p); f.end == io.EOF {
		f.end = f.finish()
	}
	return n, f.end
}

// finish reads the request body to its end, which makes the server check the login again.
func (f *formFile) finish() error {
	next, err := f.form.NextPart()
	if err == nil {
		return model.Problemf(model.Malformed, "read the form: it has the fields %.64q and %.64q: send only the file, and put options in the query", f.part.FormName(), next.FormName())
	}
	if err != io.EOF { // a truncated form wraps io.EOF
		return badForm(err)
	}
	const epilogueLimit = 4 << 10
	if _, err = io.CopyN(io.Discard, f.body, epilogueLimit); err == nil {
		err = errors.New("unexpected data after the end of the form")
	}
	if err == io.EOF {
		return err
	}
	return badForm(err)
}

func badForm(err error) error {
	if p, ok := errors.AsType[*model.Problem](err); ok {
		return p
	}
	return model.Problemf(model.Malformed, "read the form: %.200v: send the file with curl -F file=@FILE, or --data-binary @FILE", err)
}
