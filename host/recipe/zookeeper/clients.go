package zookeeper

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"net"

	"github.com/theseusd/theseus/host/recipe/driver"
)

// clients opens a session at the plain and at the secure port. The probe asks the AdminServer, or sends a four-letter word.
func clients(_ context.Context, in *driver.Instance) (attempts []driver.Attempt, err error) {
	s, err := readSettings(in)
	if err != nil {
		return nil, err
	}
	if s.own.client != "" {
		attempts = append(attempts, s.sessionAt(s.own.client))
	}
	if port := s.config["secureClientPort"]; port != "" {
		address := net.JoinHostPort(driver.Dialable(s.config["secureClientPortAddress"]), port)
		if s.tls.CA+s.tls.Server == "" { // the server's stores are in one of Java's formats
			attempts = append(attempts, driver.TryTLS(address))
			return append(attempts, driver.Untried("a session with a read", "tls://"+address,
				"add CA=FILE, CERT=FILE and KEY=FILE in PEM format to "+in.EnvFile())), nil
		}
		attempts = append(attempts, s.sessionAt("tls://"+address))
	}
	return attempts, nil
}

func (s settings) sessionAt(url string) driver.Attempt {
	return driver.Try("a session with a read", url, func(ctx context.Context) error {
		answer, err := s.readEnsemble(ctx, url)
		if err != nil {
			return fmt.Errorf("the server ends the connection: %w", err)
		}
		const codeOffset = 4 + 8 // after the IDs of the request and of the last transaction
		if len(answer) < codeOffset+4 {
			return errors.New("the answer is too short")
		}
		if code := int32(binary.BigEndian.Uint32([]byte(answer[codeOffset:]))); code != 0 {
			return fmt.Errorf("the read of %s ends with the error %d", ensembleNode, code)
		}
		return nil
	})
}
