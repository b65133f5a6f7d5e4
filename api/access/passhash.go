package access

import (
	"crypto/rand"
	"crypto/subtle"
	"encoding/base64"
	"fmt"
	"strings"

	"golang.org/x/crypto/argon2"
)

// This file hashes and verifies passwords with argon2id, in PHC format.

// hashCost holds the argon2id parameters. New hashes use OWASP's first recommendation.
type hashCost struct {
	memory uint32 // KiB
	time   uint32
	lanes  uint8
}

const (
	hashMemory = 19 * 1024 // KiB
	hashTime   = 2
	hashLanes  = 1
	saltSize   = 16
	hashSize   = 32

	// maxHashMemory and maxHashTime cap the parameters of a stored hash.
	maxHashMemory = 256 * 1024
	maxHashTime   = 16
)

// HashPassword returns a password's argon2id hash in PHC format. It takes tens of milliseconds and 19 MiB.
func HashPassword(password string) string {
	salt := make([]byte, saltSize)
	rand.Read(salt) // never fails, says crypto/rand
	c := hashCost{memory: hashMemory, time: hashTime, lanes: hashLanes}
	return c.format(salt, c.hash(password, salt, hashSize))
}

func (c hashCost) hash(password string, salt []byte, size int) []byte {
	return argon2.IDKey([]byte(password), salt, c.time, c.memory, c.lanes, uint32(size))
}

func (c hashCost) format(salt, hash []byte) string {
	b64 := base64.RawStdEncoding.EncodeToString
	return fmt.Sprintf("$argon2id$v=%d$m=%d,t=%d,p=%d$%s$%s", argon2.Version, c.memory, c.time, c.lanes, b64(salt), b64(hash))
}

// HashOfNobody returns a hash that matches no password. It is checked for unknown users, so that their logins take
// as long as others.
func HashOfNobody() string {
	c := hashCost{memory: hashMemory, time: hashTime, lanes: hashLanes}
	return c.format(make([]byte, saltSize), make([]byte, hashSize))
}

// PasswordFits reports whether password matches a hash in PHC format.
func PasswordFits(phc, password string) (bool, error) {
	c, salt, want, err := parsePHC(phc)
	if err != nil {
		return false, err
	}
	got := c.hash(password, salt, len(want))
	return subtle.ConstantTimeCompare(got, want) == 1, nil
}

func parsePHC(phc string) (c hashCost, salt, hash []byte, err error) {
	parts := strings.Split(phc, "$")
	if len(parts) != 6 || parts[0] != "" || parts[1] != "argon2id" || parts[2] != fmt.Sprintf("v=%d", argon2.Version) {
		return c, nil, nil, fmt.Errorf("read a password hash: it is not argon2id, version %d, in PHC form", argon2.Version)
	}
	if _, err := fmt.Sscanf(parts[3], "m=%d,t=%d,p=%d", &c.memory, &c.time, &c.lanes); err != nil {
		return c, nil, nil, fmt.Errorf("read a password hash: cost parameters: %w", err)
	}
	salt, err1 := base64.RawStdEncoding.DecodeString(parts[4])
	hash, err2 := base64.RawStdEncoding.DecodeString(parts[5])
	if err1 != nil || err2 != nil || len(hash) < 16 || c.lanes == 0 || c.time == 0 || c.time > maxHashTime || c.memory > maxHashMemory {
		return c, nil, nil, fmt.Errorf("read a password hash: its salt, hash or costs are out of range")
	}
	return c, salt, hash, nil
}
