package fakehost

import (
	"bufio"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"

	systemd "github.com/coreos/go-systemd/v22/dbus"
	"github.com/godbus/dbus/v5"
)

// Socket is where the fake systemd listens. It also serves as the system bus.
const Socket = "/run/systemd/private"

// Manager is the name under which Unit sets the properties of systemd itself.
const Manager = "systemd1"

// Unloaded is a Boolean property for a unit that systemd does not list, but loads from its file to answer a question.
const Unloaded = "unloaded"

// Props holds D-Bus values by the name of their property.
type Props map[string]any

// Common states of a unit.
var (
	Inactive = Props{"ActiveState": "inactive"}
	Failed   = Props{"ActiveState": "failed"}
	Queued   = Props{"ActiveState": "inactive", "Job": Job{1}}
)

// The leading fields of systemd's and logind's structures.
type (
	Job  struct{ ID uint32 }
	Exec struct {
		Path    string
		Args    []string
		MayFail bool
	}
	File struct {
		Path     string
		Optional bool
	}
	Condition struct {
		Name            string
		Trigger, Negate bool
		Value           string
	}
	Inhibitor struct {
		What, Who, Why, Mode string
		UID, PID             uint32
	}
)

// ErrHangUp makes a hook close the connection, as systemd does when it is executed again.
var ErrHangUp = errors.New("hang up")

// Unit changes the properties of a unit. A new unit is loaded and active. The file /run/NAME is not empty
// while the unit is active.
func (h *Host) Unit(name string, changes ...Props) {
	h.mu.Lock()
	defer h.mu.Unlock()
	if h.units[name] == nil {
		h.units[name] = Props{"Id": name, "LoadState": "loaded", "ActiveState": "active", "ControlGroup": "/" + name}
	}
	for _, change := range changes {
		maps.Copy(h.units[name], change)
	}
	if os.Remove("/run/" + name); h.units[name]["ActiveState"] == "active" {
		h.appendLine("/run/"+name, "active")
	}
}

// On replaces the effect of a call such as "Stop a.service" or "GetAll a.service". A nil hook restores it.
func (h *Host) On(call string, hook func() error) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.hooks[call] = hook
}

// Deny makes a call fail with the error "denied".
func (h *Host) Deny(call string) { h.On(call, func() error { return errors.New("denied") }) }

// Leaves makes a job such as "Start a.service" change only the given properties of its unit.
func (h *Host) Leaves(job string, p Props) {
	_, name, _ := strings.Cut(job, " ")
	h.On(job, func() error { h.Unit(name, p); return nil })
}

// Inhibit adds an inhibitor to logind.
func (h *Host) Inhibit(what, mode string) {
	h.Files("/run/systemd/inhibit/1")
	h.mu.Lock()
	defer h.mu.Unlock()
	h.inhibitors = append(h.inhibitors, Inhibitor{What: what, Who: "backup", Mode: mode})
}

func (h *Host) serveSystemd() {
	h.Unit(Manager, Props{"SystemState": "running", "UnitPath": []string{unitDir}})
	l, err := net.Listen("unix", Socket)
	h.Check(errors.Join(err, os.Chmod(Socket, 0o666)))
	h.Cleanup(func() { l.Close() })
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go h.serve(conn)
		}
	}()
}

func (h *Host) serve(conn net.Conn) {
	defer conn.Close()
	in := bufio.NewReader(conn)
	for _, answer := range []string{"REJECTED EXTERNAL\r\n", "OK 0123\r\n"} {
		in.ReadString('\n')
		io.WriteString(conn, answer)
	}
	if line, _ := in.ReadString('\n'); strings.HasPrefix(line, "NEGOTIATE") {
		io.WriteString(conn, "ERROR\r\n")
		in.ReadString('\n')
	}
	for {
		m, err := dbus.DecodeMessage(in)
		if err != nil {
			return
		}
		if m.Body, err = h.reply(m); err == ErrHangUp {
			return
		}
		m.Type, m.Headers = dbus.TypeMethodReply, map[dbus.HeaderField]dbus.Variant{dbus.FieldReplySerial: dbus.MakeVariant(m.Serial())}
		if err != nil {
			m.Type, m.Body, m.Headers[dbus.FieldErrorName] = dbus.TypeError, []any{err.Error()}, dbus.MakeVariant("org.freedesktop.DBus.Error.Failed")
		}
		m.Headers[dbus.FieldSignature] = dbus.MakeVariant(dbus.SignatureOf(m.Body...))
		m.EncodeTo(conn, binary.LittleEndian)
	}
}

func (h *Host) reply(m *dbus.Message) ([]any, error) {
	verb, ofUnit := strings.CutSuffix(m.Headers[dbus.FieldMember].Value().(string), "Unit")
	name := strings.NewReplacer("_2e", ".", "_2d", "-", "_40", "@").Replace(filepath.Base(fmt.Sprint(m.Headers[dbus.FieldPath].Value())))
	if ofUnit {
		name = m.Body[0].(string)
	}
	if ofUnit && verb != "ResetFailed" {
		h.appendLine(h.calls, strings.TrimSuffix(fmt.Sprint(verb, " ", name, " ", m.Body[1]), " replace"))
	}
	h.mu.Lock()
	hook := h.hooks[verb+" "+name]
	h.mu.Unlock()
	switch {
	case hook != nil:
		if err := hook(); err != nil {
			return nil, err
		}
	case verb == "Reload":
		h.Reload()
	case verb == "Start":
		h.Start(name)
	case verb == "Stop", verb == "Kill":
		h.Unit(name, Inactive, Props{"Job": Job{}})
	}
	return h.result(verb, name, m.Body), nil
}

func (h *Host) result(verb, name string, args []any) []any {
	h.mu.Lock()
	defer h.mu.Unlock()
	p := Props{"Id": name, "LoadState": "not-found", "ActiveState": "inactive"}
	maps.Copy(p, h.units[name])
	switch verb {
	case "Hello":
		return []any{":1.1"}
	case "GetAll":
		return []any{p}
	case "Get":
		if value, has := p[args[1].(string)]; has {
			return []any{dbus.MakeVariant(value)}
		}
		return []any{dbus.MakeVariant("")}
	case "Start", "Stop", "TryRestart":
		return []any{dbus.ObjectPath("/job/1")}
	case "EnableUnitFiles":
		return []any{true, []systemd.EnableUnitFileChange{}}
	case "ListInhibitors":
		return []any{h.inhibitors}
	case "ListUnitsByPatterns":
		var running []systemd.UnitStatus
		for _, name := range slices.Sorted(maps.Keys(h.units)) {
			state, wanted := h.units[name]["ActiveState"].(string), args[0].([]string)
			matches := func(pattern string) bool {
				is, _ := filepath.Match(pattern, name)
				return is && name != Manager && h.units[name][Unloaded] != true
			}
			inState := len(wanted) == 0 || state == "active" || slices.Contains(wanted, state)
			if slices.ContainsFunc(args[1].([]string), matches) && inState {
				job, _ := h.units[name]["Job"].(Job)
				sub, _ := h.units[name]["SubState"].(string)
				running = append(running, systemd.UnitStatus{Name: name, ActiveState: state, SubState: sub, JobId: job.ID,
					Path: "/", JobPath: "/"})
			}
		}
		return []any{running}
	}
	return nil
}
