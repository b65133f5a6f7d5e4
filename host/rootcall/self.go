package rootcall

import (
	"context"
	"errors"
	"io"
	"net"
	"time"

	"github.com/theseusd/theseus/host/deploy"
	"github.com/theseusd/theseus/model"
)

// Identity describes the release of a root helper.
type Identity struct {
	Version string            `json:"version"`
	Units   map[string]string `json:"units"` // their texts, by their paths on a host without the deb or rpm
}

// Identify calls the helper at a socket. A helper tries its successor this way, so every later release must answer.
func Identify(ctx context.Context, socket string) (Identity, error) {
	conn, err := (&net.Dialer{}).DialContext(ctx, "unix", socket)
	if err != nil {
		return Identity{}, err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	a, err := exchange(conn, Request{Protocol: Protocol, Operation: OpIdentify, Member: "root"}, nil)
	if err == nil && a.Error != "" {
		err = errors.New(a.Error)
	}
	return a.Identity, err
}

// UpgradeSelf has the root helper begin to install a package of Theseus; see host/self. A member that runs as
// root needs the helper for this too.
func (c Client) UpgradeSelf(ctx context.Context, pkg io.ReaderAt, size int64, lists []model.KeyList) error {
	_, proof, err := deploy.OpenPackage(ctx, pkg, size)
	if err != nil {
		return err
	}
	q := Request{Operation: OpUpgradeSelf, Proof: proof, Lists: lists, Size: size, Limit: 15 * time.Minute}
	_, err = c.call(ctx, q, io.NewSectionReader(pkg, 0, size))
	return err
}
