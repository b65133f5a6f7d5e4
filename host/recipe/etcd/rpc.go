package etcd

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/theseusd/theseus/host/recipe/driver"
	"github.com/theseusd/theseus/internal/text/lazyregexp"
)

// client calls one member's gRPC methods. etcd's JSON gateway will not do: it is off by default with a
// configuration file, and refuses a login by certificate.
type client struct {
	in *driver.Instance
	settings
	rpc   *http.Client
	token string
}

func newClient(in *driver.Instance, s settings) (*client, error) {
	u, err := url.Parse(s.url)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Host == "" {
		return nil, fmt.Errorf("%q is not a URL such as https://10.0.0.1:2379", s.url)
	}
	rpc := &http.Transport{Protocols: new(http.Protocols)}
	rpc.Protocols.SetHTTP2(true)
	rpc.Protocols.SetUnencryptedHTTP2(true)
	if u.Scheme == "https" {
		if rpc.TLSClientConfig, err = s.tls.Config(u.Hostname()); err != nil {
			return nil, err
		}
	}
	return &client{in: in, settings: s, rpc: &http.Client{Transport: rpc}}, nil
}

// refusal is a gRPC status other than OK.
type refusal struct{ code, text string }

func (r refusal) Error() string { return r.text }

// denied reports whether etcd wants another login. Several methods give no status code of their own for that.
func denied(err error) bool {
	const permissionDenied, unauthenticated = "7", "16"
	r, ok := errors.AsType[refusal](err)
	return ok && (r.code == permissionDenied || r.code == unauthenticated || deniedText.MatchString(r.text))
}

var deniedText = lazyregexp.New(`user name is empty|user (name )?not found|permission denied`)

// message is an encoded protocol buffer. The field numbers in this package are those of etcd's rpc.proto.
type message []byte

func (m message) withText(n protowire.Number, text string) message {
	return protowire.AppendString(protowire.AppendTag(m, n, protowire.BytesType), text)
}

func (m message) withNumber(n protowire.Number, v uint64) message {
	return protowire.AppendVarint(protowire.AppendTag(m, n, protowire.VarintType), v)
}

// values returns the encoded values of a field.
func (m message) values(n protowire.Number) (all [][]byte) {
	for len(m) > 0 {
		number, _, size := protowire.ConsumeField(m)
		if size < 0 {
			break
		}
		if _, _, tag := protowire.ConsumeTag(m); number == n {
			all = append(all, m[tag:size])
		}
		m = m[size:]
	}
	return all
}

func (m message) number(n protowire.Number) (v uint64) {
	for _, encoded := range m.values(n) {
		v, _ = protowire.ConsumeVarint(encoded)
	}
	return v
}

func (m message) messages(n protowire.Number) (all []message) {
	for _, encoded := range m.values(n) {
		content, _ := protowire.ConsumeBytes(encoded)
		all = append(all, content)
	}
	return all
}

func (m message) message(n protowire.Number) (last message) {
	for _, last = range m.messages(n) {
	}
	return last
}

func (m message) texts(n protowire.Number) (all []string) {
	for _, text := range m.messages(n) {
		all = append(all, string(text))
	}
	return all
}

// maxMessage is far above the 32 KiB of a snapshot's part.
const maxMessage = 4 << 20

// stream calls a method, and passes each message of its answer to receive.
func (c *client) stream(ctx context.Context, method string, request message, receive func(message) error) error {
	framed := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(request))), request...)
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, c.url+"/etcdserverpb."+method, bytes.NewReader(framed))
	if err != nil {
		return err
	}
	r.Header = http.Header{"Content-Type": {"application/grpc"}, "Te": {"trailers"}}
	if c.token != "" {
		r.Header.Set("Token", c.token)
	}
	answer, err := c.rpc.Do(r)
	if err != nil {
		return errors.Unwrap(err) // without the method's URL
	}
	defer answer.Body.Close()
	for answer.StatusCode == http.StatusOK {
		var head [5]byte
		if _, err := io.ReadFull(answer.Body, head[:]); err == io.EOF {
			break
		} else if err != nil {
			return err
		}
		size := binary.BigEndian.Uint32(head[1:])
		if size > maxMessage {
			return errors.New("the answer is not that of an etcd")
		}
		m := make(message, size)
		if _, err := io.ReadFull(answer.Body, m); err != nil {
			return err
		}
		if err := receive(m); err != nil {
			return err
		}
	}
	field := func(key string) string { return cmp.Or(answer.Trailer.Get(key), answer.Header.Get(key)) }
	switch code := field("Grpc-Status"); code {
	case "0":
		return nil
	case "":
		return fmt.Errorf("the answer, %s, is not that of an etcd", answer.Status)
	default:
		text, _ := url.PathUnescape(field("Grpc-Message"))
		return refusal{code, cmp.Or(text, "gRPC status "+code)}
	}
}

// call calls a method that has one answer. It does not log in.
func (c *client) call(ctx context.Context, method string, request message) (answer message, err error) {
	ctx, cancel := c.in.Request(ctx)
	defer cancel()
	err = c.stream(ctx, method, request, func(m message) error { answer = m; return nil })
	if errors.Is(err, context.DeadlineExceeded) {
		err = fmt.Errorf("no answer within %v", c.in.RequestLimit())
	}
	return answer, err
}

// admin is like call, but logs in if etcd asks for that.
func (c *client) admin(ctx context.Context, method string, request message) (answer message, err error) {
	err = c.withLogin(ctx, func() error {
		answer, err = c.call(ctx, method, request)
		return err
	})
	return answer, err
}

// withLogin repeats do after a login if etcd denies it. Checking a password costs etcd far more than any request.
func (c *client) withLogin(ctx context.Context, do func() error) error {
	err := do()
	if !denied(err) {
		return err
	}
	if c.user != "" {
		var answer message
		if answer, err = c.call(ctx, "Auth/Authenticate", message{}.withText(1, c.user).withText(2, c.password)); err == nil {
			c.token = string(answer.message(2))
			if err = do(); !denied(err) {
				return err
			}
		}
	}
	return c.in.Using(fmt.Errorf("%w; etcd needs a user with the role root: set ETCDCTL_USER and ETCDCTL_PASSWORD, or ETCDCTL_CERT and ETCDCTL_KEY, in %s", err, c.in.EnvFile()), loginKeys...)
}
