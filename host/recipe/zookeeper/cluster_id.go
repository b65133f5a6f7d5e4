package zookeeper

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// peerHosts returns the hosts of the configured servers.
func peerHosts(_ context.Context, in *driver.Instance) (hosts []string, err error) {
	s, err := readSettings(in)
	if err != nil {
		return nil, err
	}
	for _, v := range s.config.servers() {
		hosts = append(hosts, v.host)
	}
	return hosts, nil
}

// clusterID returns the quorum address of the first voter, since an ensemble has no ID. It asks the voters, because
// their files may spell that address differently, as with 0.0.0.0 for a server's own.
func clusterID(ctx context.Context, in *driver.Instance) (string, error) {
	s, err := readSettings(in)
	if err != nil {
		return "", err
	}
	voters := slices.DeleteFunc(s.config.servers(), func(v server) bool { return v.weight == 0 })
	if len(voters) == 0 {
		return "", errors.New("the server belongs to no ensemble")
	}
	ctx, cancel := in.Request(ctx)
	defer cancel()
	return driver.Majority(ctx, voters, func(ctx context.Context, v server) (string, error) {
		ensemble, err := s.readEnsemble(ctx, s.config.endpoints(v, driver.Dialable(v.host)).client)
		if err != nil {
			return "", fmt.Errorf("read %s at server.%s: %w", ensembleNode, v.id, err)
		}
		return firstVoter(ensemble)
	})
}

// ensembleNode lists the servers. Any client may read it, whereas the command conf is off by default.
const ensembleNode = "/zookeeper/config"

func firstVoter(ensemble string) (string, error) {
	voters := regexp.MustCompile(`server\.\d+=([^|;\s]+):\d+(?:\|\S+)?:participant`).FindAllStringSubmatch(ensemble, -1)
	if len(voters) == 0 {
		return "", errors.New(ensembleNode + " shows no voter to a client without a login")
	}
	return slices.MinFunc(voters, slices.Compare)[1], nil
}

// readEnsemble opens a session, and returns the undecoded answer to a read of ensembleNode.
func (s settings) readEnsemble(ctx context.Context, address string) (string, error) {
	u, config, err := s.parse(address)
	if err != nil {
		return "", err
	}
	c, err := dial(ctx, u.Host, config)
	if err != nil {
		return "", err
	}
	defer c.Close()
	const getData, closeSession = 4, -11
	// A connect request of zeros asks for a new session with the shortest timeout.
	if _, err := exchange(c, make([]byte, 29)); err != nil {
		return "", err
	}
	defer exchange(c, integers(2, closeSession)) // otherwise the session expires
	answer, err := exchange(c, append(integers(1, getData, int32(len(ensembleNode))), ensembleNode+"\x00"...))
	return string(answer), err
}

func integers(values ...int32) []byte {
	encoded, _ := binary.Append(nil, binary.BigEndian, values) // they have a fixed size
	return encoded
}

// exchange sends a request of the client protocol, and returns the answer. A length precedes each.
func exchange(c io.ReadWriter, request []byte) ([]byte, error) {
	if _, err := c.Write(append(integers(int32(len(request))), request...)); err != nil {
		return nil, err
	}
	var size uint32
	if err := binary.Read(c, binary.BigEndian, &size); err != nil {
		return nil, err
	}
	answer := make([]byte, min(size, 1<<20))
	_, err := io.ReadFull(c, answer)
	return answer, err
}
