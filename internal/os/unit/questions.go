package unit

import (
	"context"
	"fmt"
	"slices"

	systemd "github.com/coreos/go-systemd/v22/dbus"
	"github.com/godbus/dbus/v5"
)

// question asks for one property of a unit's interface. Without a key it asks for all properties.
type question struct{ unit, of, key string }

// maxUnanswered is well below the 128 open calls that the bus daemon allows a connection.
const maxUnanswered = 32

// ask returns the answers to questions, by unit. It sends them ahead, so that systemd works while this process decodes.
// systemd answers in order.
func (b *bus) ask(ctx context.Context, questions []question) (map[string]properties, error) {
	answers := map[string]properties{}
	for some := range slices.Chunk(questions, maxUnanswered) {
		awaited := some[0]
		err := b.call(ctx, func(*systemd.Conn) error {
			var calls []*dbus.Call
			for _, q := range some {
				calls = append(calls, q.send(ctx, b.raw))
			}
			for i, q := range some {
				awaited = q
				call := <-calls[i].Done
				if call.Err != nil {
					return call.Err
				}
				q.store(answers, call.Body)
			}
			return nil
		})
		if err != nil {
			return nil, fmt.Errorf("query systemd for %s: %w", awaited.unit, err)
		}
	}
	return answers, nil
}

func (q question) send(ctx context.Context, conn *dbus.Conn) *dbus.Call {
	path := dbus.ObjectPath("/org/freedesktop/systemd1/unit/" + systemd.PathBusEscape(q.unit))
	unit := conn.Object("org.freedesktop.systemd1", path)
	if q.key == "" {
		return unit.GoWithContext(ctx, "org.freedesktop.DBus.Properties.GetAll", 0, nil, "")
	}
	return unit.GoWithContext(ctx, "org.freedesktop.DBus.Properties.Get", 0, nil, "org.freedesktop.systemd1."+q.of, q.key)
}

// store adds the body of a reply to answers. The library would copy it by reflection, which takes half as long as the decoding.
func (q question) store(answers map[string]properties, body []any) {
	values := field[map[string]dbus.Variant](body, 0)
	if q.key != "" {
		values = map[string]dbus.Variant{q.key: field[dbus.Variant](body, 0)}
	}
	p := answers[q.unit]
	if p == nil {
		p = make(properties, len(values))
		answers[q.unit] = p
	}
	for key, variant := range values {
		p[key] = variant.Value()
	}
}
